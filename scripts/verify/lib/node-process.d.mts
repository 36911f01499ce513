// Declares what tests use of node-process.mjs.
export class NodeProcess {
  readonly pid: number
  readonly log: string
  constructor(
    command: readonly string[],
    options: { stderrPath: string; environment?: Readonly<Record<string, string>>; cwd?: string },
  )
  said(pattern: RegExp): Promise<RegExpExecArray>
  ended(): Promise<number | string>
  kill(): Promise<void>
}
export function killNodes(): Promise<void>
