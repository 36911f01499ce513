// Checks records before they are appended. Pure.
//
// A committed record that cannot be read fails every later load of its partition, and so takes all groups or
// transactional ids there out of service.
import { ErrorCode } from '../../base/model/error-codes.ts'
import { DecodeError } from '../../base/wire/errors.ts'
import type { CoordinatorMachine, CoordinatorRecord } from './contract.ts'

export type ReadsBack = Pick<CoordinatorMachine<never, never>, 'readBack'>

/** Returns the error of the append, or None. */
export function validateReadable(records: readonly CoordinatorRecord[], reader: ReadsBack): ErrorCode {
  try {
    for (const record of records) reader.readBack(record)
    return ErrorCode.None
  } catch (error) {
    if (error instanceof DecodeError) return ErrorCode.InvalidRequest
    throw error
  }
}
