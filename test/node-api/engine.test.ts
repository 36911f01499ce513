import { afterAll } from 'vitest'
import { Engine, QUICK_GROUPS } from './package.ts'
import { testLog } from './suite.ts'

const engine = await Engine.open({ memory: true, shards: 2, settings: QUICK_GROUPS })
afterAll(() => engine.close())
testLog(() => engine)
