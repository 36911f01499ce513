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
  await runParts(parts, flags.only, report).finally(() => browser.close())
})
