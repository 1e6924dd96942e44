/** Vite imports the text of such a file. */
declare module '*.svg?raw' {
  const text: string;
  export default text;
}
