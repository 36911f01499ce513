// vitest runs this before each file, on a system that leaves tests out.
import { beforeEach } from 'vitest'
import { nameOf } from './files.ts'
import { LEFT_OUT_HERE } from './left-out.ts'

beforeEach(({ task, skip }) => {
  const omission = LEFT_OUT_HERE.find(
    ({ file, title = '', row = '' }) =>
      file === nameOf(task.file.filepath) && task.fullTestName.includes(title) && task.name.startsWith(row),
  )
  if (omission !== undefined) skip(omission.reason)
})
