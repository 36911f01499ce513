import { Operation, ResourceType } from '../../../src/base/model/acl.ts'
import type { Authorizer } from '../../../src/cluster/security/authorizer.ts'

/** Allows only what is in `allowed`, and records each check, such as "Read Topic orders". */
export class Strict implements Authorizer {
  readonly asked: string[] = []
  readonly #allowed: ReadonlySet<string>

  constructor(...allowed: string[]) {
    this.#allowed = new Set(allowed)
  }

  allows(_caller: unknown, operation: Operation, type: ResourceType, name: string): boolean {
    const check = `${nameOf(Operation, operation)} ${nameOf(ResourceType, type)} ${name}`
    if (!this.asked.includes(check)) this.asked.push(check)
    return this.#allowed.has(check)
  }

  allowsSome(caller: unknown, operation: Operation, type: ResourceType): boolean {
    return this.allows(caller, operation, type, 'of any name')
  }
}

function nameOf(numbers: Readonly<Record<string, number>>, number: number): string {
  return Object.keys(numbers).find((name) => numbers[name] === number)!
}
