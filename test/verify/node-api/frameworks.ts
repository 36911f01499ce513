// The packed package beside the real OpenTelemetry SDK, and in a real NestJS application.
import { cpSync } from 'node:fs'
import { join } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import { startBroker } from '../../kit/broker-process.ts'
import { runToEnd } from '../../kit/run.ts'
import { type Report, ROOT } from '../lib/verify.ts'
import { installTarball, MANIFEST } from './tarball.ts'

const NEST = '12.9.0'
const PACKAGES = [
  '@opentelemetry/api@1.9.1',
  '@opentelemetry/sdk-trace-node@2.12.2',
  ...['common', 'core', 'microservices'].map((name) => `@nestjs/${name}@${NEST}`),
  'reflect-metadata@0.2.2',
  'rxjs@7.8.2',
  `kafkajs@${MANIFEST.devDependencies.kafkajs}`,
]

export async function frameworks({ directory, check }: Report): Promise<void> {
  cpSync(join(ROOT, 'test/verify/node-api/programs'), directory, { recursive: true })
  await installTarball(directory, PACKAGES)
  async function expectOutput(program: string, variant: string, expected: object, claim: string): Promise<void> {
    const broker = await startBroker({ directory: join(directory, `broker-${variant}`) })
    const output = await runToEnd([process.execPath, program, `127.0.0.1:${broker.port}`, variant], {
      cwd: directory,
      timeoutSeconds: 90,
    })
    await broker.stop()
    const last = output.trim().split('\n').at(-1)!
    check(isDeepStrictEqual(JSON.parse(last), expected), `${claim}: ${last}`)
  }

  const handlers = ['process traced in send traced', 'query in process traced'].flatMap((link) => [link, link])
  await expectOutput(
    'traced.mjs',
    'traced',
    { traceCount: 1, links: ['checkout in nothing', ...handlers, 'send traced in checkout'] },
    'one trace leads from a send into its handlers',
  )
  const order = 'nest-orders customer-7 a kettle'
  for (const variant of ['own', 'kafkajs']) {
    await expectOutput(
      'nest.mjs',
      variant,
      {
        seen: [order, order],
        price: { cents: 300 },
        retried: { cents: 100 },
        refusal: 'no such count',
        priceCount: 5,
        bytes: '089601',
        letters: ['no such sensor', 'not wanted'],
        members: [],
        lags: [0, 0, 0],
      },
      `with the ${variant} client, NestJS gets a failed event again, replies to requests, and commits when it closes`,
    )
  }
  const needed = Object.keys({ ...MANIFEST.dependencies, ...MANIFEST.peerDependencies })
  check(!needed.some((name) => /^@(nestjs|opentelemetry)/.test(name)), 'the package depends on neither')
}
