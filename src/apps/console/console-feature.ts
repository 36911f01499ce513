// Defines how a feature joins the console's server. features.ts lists those that do.

import type { Outcome } from '../../client/admin/errors.ts'
import type { Link } from './broker-link.ts'
import type { Body, Query } from './query.ts'

export interface ConsoleFeature {
  /** These serve GET requests, by the last part of the path. */
  readonly endpoints?: Readonly<Record<string, (link: Link, query: Query) => Promise<unknown>>>
  /** These serve POST requests, which need the right to change things. */
  readonly changes?: Readonly<Record<string, (link: Link, body: Body) => Promise<Outcome<unknown>>>>
}
