// The entry of the console's thread, which broker/http/console-thread.ts starts and stops.
import { parentPort, workerData } from 'node:worker_threads'
import type { ConsoleNode, ConsoleQuestion, ConsoleReply } from '../broker/http/console-thread.ts'
import { ConsolePages } from './console.ts'

const pages = new ConsolePages(workerData as ConsoleNode)

parentPort!.on('message', async ({ id, request }: ConsoleQuestion) => {
  let reply: ConsoleReply
  try {
    reply = { id, answer: await pages.answer(request), error: null }
  } catch (error) {
    reply = { id, answer: null, error: error as Error }
  }
  parentPort!.postMessage(reply)
})
