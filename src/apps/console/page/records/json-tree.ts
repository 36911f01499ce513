// Shows JSON as a tree of <details>, which a keyboard opens and closes. A branch gets its elements when it is first
// opened.
import { button, element } from '../dom.ts'
import { count, plural } from '../format.ts'
import type { JsonBranch, JsonNode } from '../json-text.ts'

/** A long branch shows this many members at a time. */
const MEMBERS = 200
/** Branches below the root begin open until the tree has this many lines. */
const OPEN_LINES = 40

export function jsonTree(root: JsonBranch): HTMLElement {
  return element('div', { class: 'tree' }, lineOf(null, root, { lines: Math.max(OPEN_LINES, root.members.length) }))
}

function lineOf(name: string | null, node: JsonNode, budget: { lines: number }): HTMLElement {
  const label = name === null ? null : element('span', { class: 'name' }, element('bdi', {}, name), ': ')
  if (typeof node === 'string')
    return element('div', {}, label, element('bdi', { class: node.startsWith('"') ? 'string' : 'scalar' }, node))
  const { isArray, members } = node
  if (members.length === 0) return element('div', {}, label, isArray ? '[]' : '{}')
  const size = isArray ? `[${plural(members.length, 'item')}]` : `{${plural(members.length, 'key')}}`
  const details = element('details', {}, element('summary', {}, label, element('span', { class: 'quiet' }, size)))
  if (members.length <= budget.lines) {
    budget.lines -= members.length
    details.open = true
    addMembers(details, node, 0, budget)
  } else details.addEventListener('toggle', () => addMembers(details, node, 0, { lines: 0 }), { once: true })
  return details
}

function addMembers(details: HTMLElement, branch: JsonBranch, from: number, budget: { lines: number }): void {
  const to = from + MEMBERS
  details.append(...branch.members.slice(from, to).map(([name, node]) => lineOf(name, node, budget)))
  if (to >= branch.members.length) return
  const more = button(`${count(branch.members.length - to)} more`, () => {
    const last = more.previousElementSibling as HTMLElement
    more.remove()
    addMembers(details, branch, to, { lines: 0 })
    last.tabIndex = -1
    last.focus()
  })
  details.append(more)
}
