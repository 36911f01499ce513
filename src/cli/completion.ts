// `millrace completion`: generates a shell completion script from the definitions of the commands.
import { Argument, type Command } from 'commander'
import type { Terminal } from './terminal.ts'

const SHELLS = ['bash', 'zsh', 'fish']
/** Zsh runs bash's script through bashcompinit, which needs its own completion system started. */
const ZSH_LOADING = `(( $+functions[compdef] )) || { autoload -U compinit && compinit -i -D }
autoload -U +X bashcompinit && bashcompinit
`

export function addCompletionCommand(parent: Command, terminal: Terminal): void {
  parent
    .command('completion')
    .description('Print a shell completion script for commands and options.')
    .addArgument(new Argument('<shell>').choices(SHELLS))
    .action((shell: string) => terminal.writeOut(shell === 'fish' ? fishScript(parent) : bashScript(parent, shell)))
}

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

/** No quoting is needed: the names of commands and options have no shell metacharacters. */
function bashScript(root: Command, shell: string): string {
  const cases = nodesOf(root).map(({ path, commands, options }) => {
    const words = [...commands.map((each) => each.name()), ...options, '--help']
    return `      '${path}') offered='${words.join(' ')}' ;;`
  })
  // Arguments may follow a command, so the longest prefix of the typed words that names a command is used.
  // In zsh, `path` and `words` are special variables.
  return `${shell === 'zsh' ? ZSH_LOADING : ''}_millrace() {
  local typed='' offered='' at
  for ((at = 1; at < COMP_CWORD; at++)); do
    case "\${COMP_WORDS[at]}" in
      -*) break ;;
      *) typed="\${typed:+$typed }\${COMP_WORDS[at]}" ;;
    esac
  done
  while :; do
    case "$typed" in
${cases.join('\n')}
    esac
    [ -n "$offered" ] && break
    case "$typed" in *' '*) typed="\${typed% *}" ;; *) typed='' ;; esac
  done
  COMPREPLY=($(compgen -W "$offered" -- "\${COMP_WORDS[COMP_CWORD]}"))
}
complete -o default -F _millrace millrace`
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
  return lines.join('\n')
}

function conditionOf(path: string, commands: readonly Command[]): string {
  if (path === '') return '__fish_use_subcommand'
  const seen = path.split(' ').map((name) => `__fish_seen_subcommand_from ${name}`)
  const names = commands.map((each) => each.name()).join(' ')
  return [...seen, ...(names === '' ? [] : [`not __fish_seen_subcommand_from ${names}`])].join('; and ')
}
