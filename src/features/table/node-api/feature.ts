// Joins tables to the Node API.
import type { NodeApiFeature } from '../../../apps/node-api/node-api-feature.ts'
import type { SchemaChoice } from '../../../apps/node-api/schemas.ts'
import type { JsonOptions } from '../../../apps/node-api/values.ts'
import { openTable } from './opening.ts'
import type { TableOptions } from './shapes.ts'
import type { Table } from './table.ts'

/** The call that opens a table, which every `Log` has. */
export interface TableCalls {
  /** The same call with the option `json` or `schema`. */
  table<Value = unknown>(
    name: string,
    options: Omit<TableOptions, 'reduce'> & { readonly reduce?: undefined } & (
        | JsonOptions<Value>
        | { readonly schema: true | SchemaChoice }
      ),
  ): Promise<Table<Value, Value, Value>>
  /** The same call with one of those, and the option `reduce`. */
  table<Value = unknown, State = Value>(
    name: string,
    options: TableOptions<Value, State> & { readonly reduce: object } & (
        | JsonOptions<Value>
        | { readonly schema: true | SchemaChoice }
      ),
  ): Promise<Table<Value, State, Value>>
  /** The same call with the option `reduce`, for values that are bytes. */
  table<State>(
    name: string,
    options: TableOptions<Buffer, State> & { readonly reduce: object },
  ): Promise<Table<Uint8Array | string, State, Buffer>>
  /** Opens a topic as a table, and creates it if needed. Resolves when the table has read the topic to its end. */
  table(name: string, options?: TableOptions): Promise<Table>
}

export const tableInNodeApi: NodeApiFeature = {
  logCalls: (host) => ({ table: (name: string, options = {}) => openTable(host, name, options) }),
}
