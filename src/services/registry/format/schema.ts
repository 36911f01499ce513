// The contract that the three formats have in common, and its limits. Pure.

export const SCHEMA_TYPES = ['JSON', 'PROTOBUF', 'AVRO'] as const
export type SchemaType = (typeof SCHEMA_TYPES)[number]

export const SCHEMA_BYTES_MAX = 1 << 20
/** It bounds the nesting of a schema, of a record, and of references. */
export const DEPTH_MAX = 200
export const PROBLEMS_MAX = 20

export interface Reference {
  /** The schema knows the other one by this name: an Avro type, the path of an import, or the URI of a `$ref`. */
  readonly name: string
  readonly subject: string
  readonly version: number
}

/** A schema as the REST API and `_schemas` carry it. */
export interface SchemaSource {
  readonly schemaType: SchemaType
  readonly schema: string
  readonly references: readonly Reference[]
}

/**
 * Only a `new` schema is validated. A `stored` one was accepted once, perhaps by another registry, and an `offered` one
 * may be the same. For those, only what makes them unusable is an error.
 */
export type Origin = 'new' | 'offered' | 'stored'

/** One reason why a reader's schema does not take a writer's data. */
export interface Problem {
  readonly path: string
  readonly rule: string
  readonly cause: string
  /** It says what would be accepted. */
  readonly remedy: string
}

export interface Schema {
  /** The printed form, which is stored. */
  readonly text: string
  /** `isAskedFor` says that the client wants it, and not only the subject's config. */
  normalized(isAskedFor?: boolean): string
  /** It is the same for all ways in which a registry or a serializer may print the schema. */
  identity(isNormalized: boolean): string
  /** Two Protobuf schemas of one identity give their messages the same positions only if this is the same too. */
  shifts?(asksToNormalize: boolean): string
  /** Only Avro has this form, in which the types of its references are written out. */
  resolved?(): string
  /** Only Protobuf has this form: a FileDescriptorProto in base64. */
  serialized?(): string
  /** The writer has the same format. */
  problemsReading(writer: this, isLenient: boolean): Problem[]
}

/** A schema is invalid, or a record does not match its schema. */
export class SchemaError extends Error {
  override name = 'SchemaError'
}

export function invalid(message: string): never {
  throw new SchemaError(message)
}

/** The libraries throw plain errors for bad input. */
export function orInvalid<Result>(what: string, action: () => Result): Result {
  try {
    return action()
  } catch (error) {
    return invalid(`${what}: ${(error as Error).message.slice(0, 500)}`)
  }
}

export function orError<Result>(action: () => Result): Result | SchemaError {
  try {
    return action()
  } catch (error) {
    if (error instanceof SchemaError) return error
    throw error
  }
}
