// The scenarios in which macOS differs from Linux, on its likeness.
import { become, include } from './become.ts'

await become('darwin')

include('files and their names', () => import('../scenarios/files.test.ts'))
include('the stores of a tier', () => import('../features/tier/stores.test.ts'))
