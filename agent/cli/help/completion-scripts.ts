/**
 * Completion scripts. They ask `rollcall __complete` (see `complete.ts`), so they stay correct after an
 * update.
 */

const bash = `# bash completion for rollcall
_rollcall() {
  local line=\${COMP_LINE:0:COMP_POINT} words value before
  # COMP_WORDS is also split at ":" and "=", which are part of check ids and addresses.
  read -a words <<<"$line"
  [[ $line == *[^\\\\][[:space:]] ]] && words+=('')
  before=\${words[\${#words[@]} - 1]%"$2"}
  COMPREPLY=()
  while IFS=$'\\t' read -r value _; do
    case $value in
      :files) compopt -o default ;;
      :folders) compopt -o dirnames ;;
      *) printf -v value %q "\${value#"$before"}" && COMPREPLY+=("$value") ;;
    esac
  done < <("$1" __complete "\${words[@]:1}" 2>/dev/null)
}
complete -F _rollcall rollcall
`;

const zsh = `#compdef rollcall
_rollcall() {
  local value description
  local -a found
  while IFS=$'\\t' read -r value description; do
    case $value in
      :files) compset -P '--*='; _files; return ;;
      :folders) compset -P '--*='; _files -/; return ;;
      *) found+=("\${value//:/\\\\:}\${description:+:$description}") ;;
    esac
  done < <($words[1] __complete "\${(@Q)words[2,CURRENT]}" 2>/dev/null)
  _describe rollcall found
}
if [[ $funcstack[1] == _rollcall ]]; then _rollcall "$@"; else compdef _rollcall rollcall; fi
`;

const fish = `# fish completion for rollcall
function __rollcall_complete
    set -l words (commandline -opc)
    set -l current (commandline -ct)
    set -l path (string replace -r -- '^--[^=]*=' '' "$current")
    set -l flag (string match -r -- '^--[^=]*=' "$current")
    for line in ($words[1] __complete $words[2..] "$current" 2>/dev/null)
        switch $line
            case :files
                printf '%s\\n' "$flag"(__fish_complete_path "$path")
            case :folders
                printf '%s\\n' "$flag"(__fish_complete_directories "$path")
            case '*'
                printf '%s\\n' $line
        end
    end
end
complete -c rollcall -f -a '(__rollcall_complete)'
`;

/** The script for each shell. `path` is where that shell looks for the script, relative to /usr/share. */
export const completionScripts = {
  bash: { text: bash, path: 'bash-completion/completions/rollcall' },
  zsh: { text: zsh, path: 'zsh/vendor-completions/_rollcall' },
  fish: { text: fish, path: 'fish/vendor_completions.d/rollcall.fish' },
} as const;
