// Does examples/browser-streams give a page each change once and in order, whatever is killed, cut off or refused?
// Chromium and the npm package `eventsource` are the judges.
//
//   npm run verify -- browser-streams [--small] [--only PART,…] [--seed N]     needs apt-get install chromium
import { badInput, keys, transactions, values } from './browser-streams/contents.ts'
import { cuts, http2, refusals, sixStreams } from './browser-streams/http.ts'
import { kills, outage } from './browser-streams/kills.ts'
import { crowd, slowViewer } from './browser-streams/limits.ts'
import { compaction, growth, rareKey, recreation, retention, silentStart } from './browser-streams/positions.ts'
import { onSite } from './browser-streams/site.ts'
import { startBrowser } from './console/browser.ts'
import { runParts } from './lib/parts.ts'
import { type Report, SEED_OPTION, verify } from './lib/verify.ts'

await verify('browser-streams', { only: { type: 'string' }, seed: SEED_OPTION }, async (flags, report) => {
  const browser = await startBrowser()
  const parts = {
    kills: (part: Report) => kills(browser, part, flags.small ? 3 : 20, Number(flags.seed)),
    outage: (part: Report) => outage(browser, part),
    ...onSite(browser, { keys, values, transactions, badInput }),
    ...onSite(browser, { silentStart, rareKey, retention, compaction, growth, recreation }),
    ...onSite(browser, { refusals, cuts, sixStreams, http2 }),
    ...onSite(browser, { crowd, slowViewer }),
  }
  const names = flags.only?.split(',') ?? Object.keys(parts)
  // The parts on a site share this process's limit of viewers, so only those with a service of their own run beside
  // them.
  const hasService = (name: string) => name === 'kills' || name === 'outage'
  const lanes = [names.filter(hasService), names.filter((name) => !hasService(name))]
  const runLane = async (lane: string[]) => {
    for (const name of lane) await runParts(parts, name, report, true)
  }
  await Promise.all(lanes.map(runLane)).finally(() => browser.close())
})
