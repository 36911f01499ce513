// vitest runs this before each test file while `CANARY` is set.
import { beforeEach } from 'vitest'
import { plantAnew } from './planted.ts'

beforeEach(() => void plantAnew())
