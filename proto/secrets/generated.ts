/** Recognizes a text that a program has generated, such as a token, by how little it is like words. */

/**
 * For each letter from a to z, the letters that often follow it in European languages and in the names of
 * programs. Four of ten random pairs are missing here, but hardly one of a word.
 */
const followers =
  `abcdefghijklmnoprstuvwxyz abeijlorsuy acehiklmorstuyz abdegilmnoprstuy abcdefghijklmnopqrstuvwxyz
  aefilorstu aeghilnoprstu aeilmnorstu abcdefgijklmnopqrstuvxz aeiosu aeiklnorstu abcdefgiklmnopstuvy
  abdeilmnopstuy abcdefghiklmnoprstuvwyz abcdefghijklmnoprstuvwxyz acdeghiloprstu lu abcdefghiklmnoprstuvwyz
  abcdefghiklmnopqrstuvwyz acdefhiklmnoprstuwyz abcdefgijklmnoprstuxz aeinoy aehinorsy aceipt aceilmnopst
  aeinouwy`.split(/\s+/);

/** A run of digits, a word with at most one capital, or a run of capitals. */
const pieces = /\d+|[A-Z]?[a-z]+|[A-Z]+(?![a-z])/g;
/** Short names such as `k8s`, `xmlrpc` and `enp0s3` have up to three oddities. */
const odditiesMin = 4;
/** A word needs an oddity for every 6 characters, and a whole text one for every 3.5. */
const charsPerOddity = { word: 6, text: 3.5 };

/** Names that mix letters and digits by convention: `v1beta1`, `1920x1080`, `1h30m`, `2027-01-08T10:00:00Z`. */
const conventions =
  /\b(?:v\d(?:alpha|beta)\d|\d{1,4}x\d{1,4}|(?:\d{1,3}[dhms]){2,4}|\d{4}-\d\d-\d\dT\d\d:\d\d(?::\d\d)?Z?)\b/g;
/** The date and time in a name such as `shop-20270108-0300.sql`. */
const datedName = /(?<=[a-z][-_.])20\d\d[01]\d[0-3]\d(?:[-_T]?\d{4}(?:\d\d)?)?(?![a-z\d])/g;
/** Six digits in a row, three groups of four digits, or eight hexadecimal digits that are no word. */
const longNumber = /\d{6}|\d{4}[- ]\d{4}[- ]\d{4}|(?<![a-z\d])(?=[a-f]{0,64}\d)[a-f\d]{8,}(?![a-z\d])/i;
const manyCapitals = /[A-Z\d]{18}/;

export function looksGenerated(whole: string): boolean {
  const text = whole.replaceAll(conventions, '').replaceAll(datedName, '');
  if (longNumber.test(text) || manyCapitals.test(text)) return true;
  const words = (text.match(/[a-z\d]+/gi) ?? []).map((word) => ({
    chars: word.length,
    oddities: odditiesOf(word),
  }));
  // A token may be one word among others, or consist of short groups.
  const all = { chars: 0, oddities: 0 };
  for (const { chars, oddities } of words) {
    all.chars += chars;
    all.oddities += oddities;
  }
  const isOdd = ({ chars, oddities }: typeof all, charsPerEach: number) =>
    oddities >= odditiesMin && chars <= oddities * charsPerEach;
  return words.some((word) => isOdd(word, charsPerOddity.word)) || isOdd(all, charsPerOddity.text);
}

/** Counts the rare pairs of letters, and the changes between digits, small letters and capitals. */
function odditiesOf(word: string): number {
  let count = 0;
  let before = '';
  for (const piece of word.match(pieces)!) {
    // `getUser` and `web01` are how people join words and numbers.
    const isJoined = /^[a-z]{3}/i.test(before) && /^(?:[A-Z][a-z]{2}|\d{1,2}$)/.test(piece);
    if (before !== '' && !isJoined) count++;
    const letters = /\d/.test(piece) ? '' : piece.toLowerCase();
    for (let at = 1; at < letters.length; at++)
      if (!followers[letters.charCodeAt(at - 1) - 97]!.includes(letters[at]!)) count++;
    before = piece;
  }
  return count;
}
