// Declares what tests use of world.mjs.
interface Cluster {
  readonly ids: readonly number[]
  start(id: number): Promise<void>
  kill(id: number): Promise<void>
  stop(id: number): Promise<void>
}

interface Report {
  say(line: string): void
  check(holds: boolean, claim: string): void
}

export interface WorldProducer {
  readonly leadership: { readonly leaderId: number }
  readonly gapMs: number
  beginGap(): void
}

export class World {
  static begin(
    home: string,
    report: Report,
    random: () => number,
    options?: { readonly settings?: Readonly<Record<string, string | number>>; readonly pauseMs?: number },
  ): Promise<World>
  readonly cluster: Cluster
  readonly producers: readonly WorldProducer[]
  controller(): Promise<number>
  untilFull(): Promise<number>
  untilAnswered(producers: readonly WorldProducer[], except?: number | null): Promise<void>
  end(): Promise<void>
}

export function killNodes(): Promise<void>
