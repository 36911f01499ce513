/** Reports an error of stdout. EPIPE is no failure: the reader has seen enough, as in `millrace log dump … | head`. */
export function reportOutputError(error: NodeJS.ErrnoException): void {
  if (error.code === 'EPIPE') return
  process.stderr.write(`millrace: the output cannot be written: ${error.message}\n`)
  process.exitCode = 1
}
