// Shows the key, the value and the headers of one message: short in a row, and whole below it.
import type { ShownBytes } from '../../../../base/model/shown-bytes.ts'
import type { Message } from '../../records/responses.ts'
import { button, element } from '../dom.ts'
import { bytes, NONE, plural, visibleLines } from '../format.ts'
import { parseJson } from '../json-text.ts'
import { jsonTree } from './json-tree.ts'

export function short(shown: ShownBytes | null): HTMLElement {
  if (shown === null) return element('span', { class: 'quiet' }, 'null')
  if (shown.text === undefined)
    return element('span', { class: 'quiet' }, `${bytes(shown.bytes)}: ${spaced(shown.hex ?? '')}`)
  return element('span', {}, shown.text)
}

export function whole({ key, value, headers, headerCount, timestampMs }: Message): HTMLElement {
  const part = (name: string, shown: ShownBytes | null) => [
    element(
      'dt',
      {},
      name,
      element(
        'span',
        { class: 'quiet' },
        shown === null ? '' : ` ${bytes(shown.storedBytes ?? shown.bytes)}${schemaNote(shown)}`,
      ),
    ),
    element('dd', {}, long(shown)),
  ]
  const left = headerCount - headers.length
  return element(
    'dl',
    {},
    element('dt', {}, 'Time'),
    element('dd', {}, timestampMs === null ? NONE : (new Date(timestampMs).toJSON() ?? timestampMs)),
    ...part('Key', key),
    ...headers.flatMap((header) => part(`Header ${header.name}`, header.value)),
    ...(left > 0 ? [element('dt', {}, plural(left, 'more header'))] : []),
    ...part('Value', value),
  )
}

function schemaNote({ schema }: ShownBytes): string {
  if (schema === undefined) return ''
  return schema.problem === undefined
    ? `, decoded by schema ${schema.id}`
    : `, not decoded by schema ${schema.id}: ${schema.problem}`
}

function long(shown: ShownBytes | null): HTMLElement {
  if (shown === null) return element('span', { class: 'quiet' }, 'null')
  const shownBytes =
    shown.text === undefined ? (shown.hex ?? '').length / 2 : new TextEncoder().encode(shown.text).length
  const pre = element('pre')
  // Line feeds and tabs are kept here. All other control characters are escaped.
  pre.textContent = shown.text === undefined ? dumped(shown.hex ?? '') : visibleLines(shown.text)
  const json = shownBytes >= shown.bytes ? parseJson(shown.text ?? '') : null
  if (json !== null) return treeOrText(jsonTree(json), pre)
  if (shownBytes >= shown.bytes) return pre
  return element(
    'div',
    {},
    pre,
    element('p', { class: 'quiet' }, `The first ${bytes(shownBytes)} of ${bytes(shown.bytes)}`),
  )
}

function treeOrText(tree: HTMLElement, text: HTMLElement): HTMLElement {
  text.hidden = true
  const toggle = button('Show as text', () => {
    tree.hidden = text.hidden
    text.hidden = !tree.hidden
    toggle.textContent = tree.hidden ? 'Show as a tree' : 'Show as text'
  })
  return element('div', {}, tree, text, toggle)
}

function spaced(hex: string): string {
  return hex.replace(/..(?=.)/g, '$& ')
}

/** Formats the bytes like `hexdump -C`. */
function dumped(hex: string): string {
  const lines: string[] = []
  for (let at = 0; at < hex.length; at += 32) {
    const line = hex.slice(at, at + 32)
    const letters = line.replace(/../g, (byte) => {
      const code = Number.parseInt(byte, 16)
      return code >= 0x20 && code < 0x7f ? String.fromCharCode(code) : '.'
    })
    lines.push(`${(at / 2).toString(16).padStart(6, '0')}  ${spaced(line).padEnd(47)}  ${letters}`)
  }
  return lines.join('\n')
}
