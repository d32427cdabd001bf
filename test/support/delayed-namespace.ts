/** A namespace with a server and a job under kube-router, after its first review. */
import { cpSync } from 'node:fs'
import { copyOfCase } from './review-copy'
import { shareSetup } from './shared-setup'

export const backupCall = 'data/backup → data/redis:6379'
export const remedy = 'retry the call, or wait a few seconds before the first one'
export const unwrapped = (text: string): string => text.replaceAll(/\s+/g, ' ')

/** The namespace after its first review. `applied` is a copy of its policies. */
export async function closedData(edit = (objects: string): string => objects) {
  const copy = copyOfCase('plugin', 'test/review-files')
  copy.write('cluster.yaml', edit(copy.read('cluster.yaml')))
  const command = './policies -n data --from ./cluster.yaml'
  const first = await shareSetup(copy.path('.'), [], () =>
    copy.run(`policy review ${command} --flows ./before.jsonl --allow tested`),
  )
  cpSync(copy.path('policies'), copy.path('applied'), { recursive: true })
  const [lookup, ...refused] = copy
    .read('refused.jsonl')
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line))
  const daily = `${command} --from ./applied --flows ./later.jsonl`
  const record = (flows: readonly object[]): void =>
    copy.write('later.jsonl', [lookup, ...flows].map((flow) => `${JSON.stringify(flow)}\n`).join(''))
  record(refused)
  return {
    ...copy,
    first: unwrapped(first.out),
    refused,
    record,
    daily: (...more: string[]) => copy.review(daily, ...more),
    print: async (...more: string[]) => unwrapped((await copy.run(`policy review ${daily}`, ...more)).out),
  }
}

/** The same flow, some seconds later. */
export function later(flow, seconds: number, changes: object = {}) {
  const time = new Date(Date.parse(flow.firstSeen) + seconds * 1000).toISOString()
  return { ...flow, firstSeen: time, lastSeen: time, ...changes }
}

export const success = { decision: 'ALLOW', failure: undefined }
export const withFlag = (flag: string) => (objects: string) => objects.replace('--run-router=false', `$&, ${flag}`)
export const withPlugin = (name: string, image: string) => (objects: string) =>
  objects
    .replace('- name: kube-router', `- name: ${name}`)
    .replace(/image: cloudnative.*/, `image: ${image}`)
    .replaceAll('kube-router', name)
export const withoutPlugin = withPlugin('other', 'other')

/** Adds a finished pod of the job, which shows when the run started. */
export const withRun = (name: string, startTime: string) => (objects: string) =>
  `${objects}  - ${JSON.stringify({
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: {
      name,
      namespace: 'data',
      labels: { app: 'backup' },
      ownerReferences: [{ apiVersion: 'batch/v1', kind: 'CronJob', name: 'backup', uid: '2', controller: true }],
    },
    spec: { nodeName: 'node-a', containers: [{ name: 'backup', image: 'redis' }] },
    status: { phase: 'Failed', startTime },
  })}\n`
