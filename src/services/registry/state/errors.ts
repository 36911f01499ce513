// The errors of the REST API, with Confluent's codes. The first three digits of a code are its HTTP status. Pure.

export const Code = {
  BadRequest: 400,
  Unauthenticated: 401,
  Forbidden: 40301,
  NoRoute: 404,
  NoSubject: 40401,
  NoVersion: 40402,
  NoSchema: 40403,
  SubjectSoftDeleted: 40404,
  SubjectNotSoftDeleted: 40405,
  VersionSoftDeleted: 40406,
  VersionNotSoftDeleted: 40407,
  NoConfig: 40408,
  NoMode: 40409,
  BadMethod: 405,
  Incompatible: 40901,
  BodyTooLarge: 413,
  OtherHost: 421,
  Unsupported: 422,
  BadSchema: 42201,
  BadVersion: 42202,
  BadLevel: 42203,
  BadMode: 42204,
  NotPermitted: 42205,
  Referenced: 42206,
  BadSubject: 42208,
  SchemaTooLarge: 42209,
  ContextNotEmpty: 42211,
  Busy: 429,
  Internal: 500,
  Store: 50001,
} as const

export class RegistryError extends Error {
  override name = 'RegistryError'
  readonly code: number

  constructor(code: number, message: string) {
    super(message)
    this.code = code
  }
}

export function refuse(code: number, message: string): never {
  throw new RegistryError(code, message)
}
