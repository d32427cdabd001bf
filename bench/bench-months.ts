/**
 * Lives for a month in a closed cluster whose servers move. The user takes each offered rule that lasts when closing it, and
 * afterwards only runs `--remove gone`. The independent evaluator decides which connections fail.
 * Two events need a decision, and are counted apart: a job gets labels that no rule knows, and a debug container makes a call.
 */
import { resolve } from 'node:path'
import { applyFiles, describeItem, enforce, row, type Say } from './bench-daily'
import type { Row } from './print-rows'
import { packageMirror, runMonths } from './simulation/months.mjs'

const closingDay = 8
const start = 'policies -A -o json --start billing --start monitoring --start shop'

const relabeledJob = 'shop/digest'
const debugServer = 'packages.example.org'

export async function benchMonths(seeds: readonly number[], days: number, say: Say): Promise<readonly Row[]> {
  const rows: Row[] = []
  for (const seed of seeds)
    for (const [title, ...figures] of await benchSeed(seed, days, say))
      rows.push([`seed ${seed}: ${title}`, ...figures])
  return rows
}

async function benchSeed(seed: number, days: number, say: Say): Promise<readonly Row[]> {
  process.env.PORTOLAN_JS ??= resolve('bin/portolan.js')
  const [denied, asked, listed] = [new Set<string>(), new Set<string>(), new Set<string>()]
  const newTraffic = new Set<string>()
  const policies = []
  const atSix = async (cluster, day: number): Promise<void> => {
    if (day < closingDay) return
    if (day === closingDay) await close(cluster, say)
    if (day === closingDay) enforce(cluster, policies, denied)
    const review = await cluster.review('policies -A -o json --remove gone')
    if (review.exit > 1) say(`day ${day}: status ${review.exit} ${review.errors}`)
    for (const item of itemsOf(review)) {
      const isQuestion = item.kind !== 'unused' && item.section !== 'wide'
      if (!asked.has(item.title) && !listed.has(item.title)) say(`day ${day}:${describeItem(item)}`)
      ;(isQuestion ? asked : listed).add(item.title)
      if (item.newTraffic !== undefined) newTraffic.add(item.title)
    }
    const decisions = itemsOf(review).flatMap(decisionsFor)
    if (decisions.length > 0) await cluster.review(['policies -A', ...decisions].join(' '))
    policies.splice(0, policies.length, ...applyFiles(cluster))
  }
  const cluster = await runMonths({ days: closingDay + days + 1, seed, atSix })
  await cluster.stop()
  for (const connection of denied) say(`denied ${connection}`)
  const count = (text: string, titles = listed): number => [...titles].filter((title) => title.includes(text)).length
  const otherDenials = denied.size - count(relabeledJob, denied) - count(packageMirror, denied)
  const otherQuestions = asked.size - count(relabeledJob, asked) - count(debugServer, asked)
  const rulesFor = (name: string): number =>
    policies.filter(({ spec }) => JSON.stringify(spec.egress ?? []).includes(name)).length
  return [
    row('denied connections of the job with new labels', count(relabeledJob, denied), '0'),
    row(`other wanted connections that were denied in ${days} days`, otherDenials, '0'),
    row('items for the job with new labels', count(relabeledJob, asked), '1'),
    row('items for the call of the debug container', count(debugServer, asked), '1'),
    row('further decisions', otherQuestions, '0'),
    row('calls of a new release that count as new traffic', count('shop/pricing', newTraffic), '0'),
    row('items for the upload to a usual name', count('flags.example.com'), '1'),
    row('items for the nightly and the weekly backup', count('archive.example.com'), '0'),
    row('items for the upload to a new name', count('drop.example.net'), '1'),
    row('items for the rule that is only silent', count('shop/recs'), '1'),
    row('items for the two silent rules of the alert path', count('monitoring/alertmanager'), '2'),
    row('rules left for the silent server', rulesFor('recs'), '1'),
    row('rules left for the deleted server', rulesFor('legacy'), '0'),
  ]
}

function itemsOf({ namespaces = [] }) {
  return namespaces.filter(({ status }) => status !== 'not-started').flatMap(({ items }) => items)
}

/** Allows an item with its rule that lasts: the last choice that lists no recorded addresses. Some items have no choice. */
function allowLasting({ choices }): readonly string[] {
  const lasting = choices.findLast(({ verb, effect }) => verb === 'allow' && effect.kind !== 'allow-addresses')
  return lasting === undefined ? [] : [`--allow ${lasting.id}`]
}

function decisionsFor(item): readonly string[] {
  if (item.title.includes(debugServer)) return [`--deny ${item.id}`]
  return item.title.includes(relabeledJob) ? allowLasting(item) : []
}

/** The offer of a rule that lasts can appear only once the exact rule is written. */
async function close(cluster, say: Say): Promise<void> {
  let review = await cluster.review(`${start} --allow usual`)
  for (let round = 0; round < 2; round++) {
    const items = itemsOf(review)
    say(`${items.length} decisions:\n${items.map(describeItem).join('\n')}`)
    review = await cluster.review([start, ...items.flatMap(allowLasting)].join(' '))
  }
  if (review.exit !== 0) say(`not ready: ${review.errors}`)
}
