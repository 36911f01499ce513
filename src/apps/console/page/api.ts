// Sends requests to the console's API, with a bearer token if there is one: a session's, or the node's. It is kept
// only in this tab, until that is closed.
import type { ErrorResponse } from '../responses.ts'

/** A proxy may serve several consoles under one origin, and none must be sent the token of another. */
const KEPT_AS = `millrace.http.token ${new URL('.', location.href).pathname}`

/** The request failed, or the broker is unreachable. The message is shown to the user. */
export class ApiError extends Error {
  readonly status: number
  /** The user's ACLs do not allow the request. */
  readonly isDenied: boolean

  constructor(status: number, message: string, isDenied = false) {
    super(isDenied ? `Access denied: ${message}` : message)
    this.isDenied = isDenied
    this.status = status
  }
}

export function isDenied(error: unknown): boolean {
  return error instanceof ApiError && error.isDenied
}

export type Values = Readonly<Record<string, string | number | null>>

/** Values that are null or empty are left out. */
export function get<Body>(endpoint: string, values: Values = {}, signal: AbortSignal | null = null): Promise<Body> {
  const query = new URLSearchParams()
  for (const [name, value] of Object.entries(values)) {
    if (value !== null && value !== '') query.set(name, String(value))
  }
  return send(`api/${endpoint}?${query}`, { signal })
}

export function change<Body>(what: string, values: object): Promise<Body> {
  return send(`api/${what}`, { method: 'POST', body: JSON.stringify(values) })
}

export function hasToken(): boolean {
  return sessionStorage.getItem(KEPT_AS) !== null
}

export function keepToken(token: string | null): void {
  if (token === null) sessionStorage.removeItem(KEPT_AS)
  else sessionStorage.setItem(KEPT_AS, token)
}

async function send<Body>(path: string, options: RequestInit): Promise<Body> {
  const token = sessionStorage.getItem(KEPT_AS)
  const headers: Record<string, string> = token === null ? {} : { authorization: `Bearer ${token}` }
  let response: Response
  try {
    // The console has no cookies, but a proxy in front of it may need its own.
    response = await fetch(path, { ...options, headers, credentials: 'same-origin' })
  } catch (error) {
    if (options.signal?.aborted) throw error
    throw new ApiError(0, 'The broker does not respond.')
  }
  const body = await response.json().catch(() => ({ error: `The broker responded with status ${response.status}.` }))
  if (response.ok) return body as Body
  const { error, isDenied } = body as ErrorResponse
  throw new ApiError(response.status, error, isDenied)
}
