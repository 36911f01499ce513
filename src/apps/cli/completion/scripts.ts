// Generates the completion scripts from the definitions of the commands. Names from a cluster never pass through `eval`
// or `compgen -W`.
import type { Command } from 'commander'

export const SCRIPTS = { bash: bashScript, zsh: zshScript, fish: fishScript }

interface CommandNode {
  /** Empty for `millrace` itself. */
  readonly path: string
  readonly commands: readonly Command[]
  readonly options: readonly string[]
}

function nodesOf(command: Command, path: readonly string[] = []): CommandNode[] {
  const options = command.options.filter(({ hidden }) => !hidden).flatMap(({ short, long }) => [short, long])
  const node = { path: path.join(' '), commands: command.commands, options: options.filter((each) => each != null) }
  return [node, ...command.commands.flatMap((each) => nodesOf(each, [...path, each.name()]))]
}

function bashScript(root: Command): string {
  return `_millrace() {
${offering(root, 'COMP_WORDS', 1, 'COMP_CWORD')}
  local rest
  COMPREPLY=()
  while IFS= read -r rest; do COMPREPLY+=("$2$rest"); done < <(
    [ -n "$typed" ] && millrace completion bash --before "\${COMP_LINE:0:COMP_POINT}" --after "\${COMP_LINE:COMP_POINT}" 2>/dev/null
  )
  ((\${#COMPREPLY[@]})) || COMPREPLY=($(compgen -W "$offered" -- "\${COMP_WORDS[COMP_CWORD]}"))
}
complete -o default -F _millrace millrace`
}

function zshScript(root: Command): string {
  return `(( $+functions[compdef] )) || { autoload -U compinit && compinit -i -D }
_millrace() {
${offering(root, 'words', 2, 'CURRENT')}
  local -a names
  [ -n "$typed" ] && names=(\${(f)"$(millrace completion zsh --before "\${words[1,CURRENT-1]} $QIPREFIX$PREFIX" --after "\${words[CURRENT+1,-1]}" 2>/dev/null)"})
  if (( $#names )); then compadd -a names; else compadd -- \${=offered} || _files; fi
}
compdef _millrace millrace`
}

/**
 * Returns code for bash and zsh that sets `offered` to commands and options. Their names have no shell metacharacters.
 */
function offering(root: Command, words: string, first: number, cursor: string): string {
  const cases = nodesOf(root).map(({ path, commands, options }) => {
    const words = [...commands.map((each) => each.name()), ...options, '--help']
    return `      '${path}') offered='${words.join(' ')}' ;;`
  })
  // Arguments may follow a command, so the longest prefix of the typed words that names a command is used.
  return `  local typed='' offered='' at
  for ((at = ${first}; at < ${cursor}; at++)); do
    case "\${${words}[at]}" in
      -*) break ;;
      *) typed="\${typed:+$typed }\${${words}[at]}" ;;
    esac
  done
  while :; do
    case "$typed" in
${cases.join('\n')}
    esac
    [ -n "$offered" ] && break
    case "$typed" in *' '*) typed="\${typed% *}" ;; *) typed='' ;; esac
  done`
}

function fishScript(root: Command): string {
  const lines = nodesOf(root).flatMap(({ path, commands, options }) => {
    const condition = conditionOf(path, commands)
    return [
      ...commands.map((each) => `complete -c millrace -f -n '${condition}' -a ${each.name()}`),
      ...options
        .filter((each) => each.startsWith('--'))
        .map((each) => `complete -c millrace -n '${condition}' -l ${each.slice(2)}`),
    ]
  })
  return `function __millrace_names
  set -l before (commandline -cp | string collect)
  set -l after (commandline -p | string collect | string sub -s (math (string length -- "$before") + 1))
  millrace completion fish --before "$before" --after "$after" 2>/dev/null
end
complete -c millrace -n 'not __fish_use_subcommand' -a '(__millrace_names)'
${lines.join('\n')}`
}

function conditionOf(path: string, commands: readonly Command[]): string {
  if (path === '') return '__fish_use_subcommand'
  const seen = path.split(' ').map((name) => `__fish_seen_subcommand_from ${name}`)
  const names = commands.map((each) => each.name()).join(' ')
  return [...seen, ...(names === '' ? [] : [`not __fish_seen_subcommand_from ${names}`])].join('; and ')
}
