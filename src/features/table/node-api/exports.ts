// The names that tables add to the exports of the package.
export { KeyConflictError, TableError } from './errors.ts'
export type { TableCalls } from './feature.ts'
export type {
  PutOptions,
  PutResult,
  TableChange,
  TableEvents,
  TableKey,
  TableOptions,
  TableRecord,
  TableRow,
  TableState,
  TableStatus,
  TableValue,
  UpdateOptions,
  WatchedRow,
  WatchOptions,
} from './shapes.ts'
export type { Table } from './table.ts'
