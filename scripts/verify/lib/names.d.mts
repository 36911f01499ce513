// Declares names.mjs.
export class Names {
  readonly environment: Readonly<Record<string, string>>
  constructor(directory: string)
  set(name: string, address: string | null): void
  inFlight(name: string, pid: number): number
}
