// Gives options one spelling without knowing their types: `(a).b = 1, (a).b = 2` is the same as `(a) = { b: [1, 2] }`.
// Pure.
import { counted } from '../format/steps.ts'
import type { Option } from './descriptors.ts'
import { decimal, Tokens } from './tokens.ts'

/** The values of a message's fields, by name. */
type Members = Map<string, (string | Members)[]>

export function optionsIdentity(options: readonly Option[]): string {
  if (options.length === 0) return ''
  const root: Members = new Map()
  for (const { name, value } of options) {
    const path = name.match(/\(.*?\)|[\w-]+/g)!.map((part) => part.replace('(.', '('))
    const parent = path.slice(0, -1).reduce((members, part) => {
      const values = valuesOf(members, part)
      if (typeof values.at(-1) !== 'object') values.push(new Map())
      return values.at(-1) as Members
    }, root)
    read(new Tokens(value), valuesOf(parent, path.at(-1)!))
  }
  return textOf(root)
}

function valuesOf(members: Members, name: string): (string | Members)[] {
  return members.getOrInsert(name, [])
}

function read(tokens: Tokens, values: (string | Members)[]): void {
  const until = (end: string, readOne: () => void) => {
    while (!tokens.accept(end)) if (!tokens.accept(',') && !tokens.accept(';')) readOne()
  }
  if (tokens.accept('[')) until(']', () => read(tokens, values))
  else if (tokens.next === '{' || tokens.next === '<') {
    const members: Members = new Map()
    values.push(members)
    until(tokens.take() === '{' ? '}' : '>', () => {
      const name = tokens.next === '[' ? `(${tokens.constant().slice(1, -1)})` : tokens.dottedName()
      tokens.accept(':')
      read(tokens, valuesOf(members, name))
    })
  } else {
    const text = tokens.constant()
    values.push(decimal(text) ?? (Number.isNaN(Number(text)) ? text : `${Number(text)}`))
  }
}

function textOf(value: string | Members): string {
  if (typeof value === 'string') return value
  const members = [...value].flatMap(([name, values]) => {
    const isMap = values.every((each) => typeof each === 'object' && each.has('key'))
    const texts = values.map(textOf)
    return texts.length === 0 ? [] : `${name}:[${isMap ? texts.sort() : texts}]`
  })
  return counted(`{${members.sort()}}`)
}
