// Serves the private call `describeVerdicts`. Runs on the control thread.
import type { VerdictReport } from '../../base/model/health/verdicts.ts'
import { currentVerdicts } from '../../cluster/metadata/health/verdicts.ts'
import type { ControlContext } from './define-api.ts'

export async function describeVerdicts(context: ControlContext): Promise<VerdictReport> {
  const online = (await context.describeLogDirs()).filter(({ hasFailed }) => !hasFailed)
  const full = online.filter(({ usableBytes }) => usableBytes === 0)
  const vacated = full.length < online.length ? full.filter(({ logs }) => logs.length === 0) : []
  const verdicts = currentVerdicts(context.image, context.quorum().leaderId)
  return {
    verdicts: Array.from(verdicts, ([node, verdict]) => ({ node, ...verdict })),
    jumpMs: Math.round(context.clockJumpMs()),
    vacatedDirectories: vacated.map(({ path }) => path),
  }
}
