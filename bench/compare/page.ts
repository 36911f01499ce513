// The Markdown page that a benchmark prints while it runs, and keeps on request.
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import type { Machine } from './machine.ts'

export const RESULTS = fileURLToPath(new URL('../results', import.meta.url))

const lines: string[] = []

export function say(...more: string[]): void {
  lines.push(...more)
  console.log(more.join('\n'))
}

export function keepPage(name: string, folder = RESULTS): void {
  mkdirSync(folder, { recursive: true })
  writeFileSync(join(folder, `${name}.md`), `${lines.join('\n')}\n`)
}

export function machineLines(machine: Machine): string[] {
  return Object.entries(machine).map(([key, value]) => `- ${key}: ${value}`)
}

export function tableHead(...cells: string[]): string {
  return `${tableRow(...cells)}\n|${'---|'.repeat(cells.length)}`
}

export function tableRow(...cells: (string | number)[]): string {
  return `| ${cells.join(' | ')} |`
}
