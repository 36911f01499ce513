// Defines how a feature joins the admin calls. features.ts lists those that do.

import type { TravellingState } from './travelling-state.ts'

export interface AdminFeature {
  readonly travelling?: TravellingState
}
