// The types that growth adds to the exports of the package.
export type { GrowthDescription, GrowthStepDescription } from '../admin/describe.ts'
export type { MoveState } from '../admin/moves.ts'
export type { GrowthOptions, GrowthPlan, UnheldReader } from '../admin/plan.ts'
export type { RefusedProducer } from '../model/growth.ts'
export type { GrowInOrderOptions, GrowthCalls } from './feature.ts'
