// Measures an asynchronous operation with mitata, call by call, after a warm-up of half the time.
import { measure } from 'mitata'

export async function timed(seconds, once) {
  for (const warmAt = performance.now() + seconds * 500; performance.now() < warmAt;) await once()
  return measure(once, { min_cpu_time: seconds * 1e9, min_samples: 3, batch_threshold: 0, gc: false })
}
