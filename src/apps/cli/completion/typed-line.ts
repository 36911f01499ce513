// Reads a command line that is still being typed. It removes quotes, and never runs or expands anything but a leading
// `~/`.
import { homedir } from 'node:os'
import type { Command } from 'commander'

const PIECE = /(\s+)|'([^']*)('?)|"((?:\\.|[^"\\])*)("?)|\\(.?)|[^\s'"\\]+/gs

export interface Words {
  /** The last word is empty if the line ends with a blank. */
  readonly words: readonly string[]
  /** The line ends within quotes, or after a backslash. */
  readonly open: 'quote' | 'backslash' | null
}

export function wordsOf(line: string): Words {
  const words = ['']
  let open: Words['open'] = null
  for (const [piece, blank, single, singleEnd, double, doubleEnd, escaped] of line.trimStart().matchAll(PIECE)) {
    const word = words.pop()!
    const plain = word === '' && piece.startsWith('~/') ? homedir() + piece.slice(1) : piece
    if (blank === undefined) words.push(word + (single ?? double?.replace(/\\(["\\$`])/g, '$1') ?? escaped ?? plain))
    else words.push(word, '')
    if (singleEnd === '' || doubleEnd === '') open = 'quote'
    else if (escaped === '') open ??= 'backslash'
  }
  return { words, open }
}

export interface Place {
  /** The name of the option or argument that the word at the cursor is a value of. */
  readonly of: string
  /** The `--option=` that the word begins with, if any. */
  readonly lead: string
  /** The values of the other options, by their attribute names. */
  readonly options: ReadonlyMap<string, string>
}

/** `words` begins with the program, and `cursor` is the index of the word that is being typed. */
export function placeOf(root: Command, words: readonly string[], cursor: number): Place {
  const options = new Map<string, string>()
  let command = root
  let place = { of: '', lead: '' }
  let argumentCount = 0
  for (let at = 1; at < words.length && !/^[|;&]/.test(words[at]!); at++) {
    const word = words[at]!
    const [lead = '', flag = word] = /^(--[\w-]+)=|^(-\w)(?=.)/.exec(word)?.filter(Boolean) ?? []
    const option = command.options.find(({ long, short }) => flag === long || flag === short)
    const subcommand = command.commands.find((each) => each.name() === word)
    if (option?.required && (lead !== '' || at !== cursor)) {
      if (lead === '') at++
      if (at === cursor) place = { of: option.name(), lead }
      else options.set(option.attributeName(), words[at]?.slice(lead.length) ?? '')
    } else if (subcommand !== undefined) command = subcommand
    else if (!word.startsWith('-')) {
      const last = command.registeredArguments.at(-1)
      const argument = command.registeredArguments[argumentCount++] ?? (last?.variadic ? last : undefined)
      if (at === cursor && command.name() !== 'create') place = { of: argument?.name() ?? '', lead: '' }
    }
  }
  return { ...place, options }
}
