/** Closes a company by taking every proposal, and compares the files with the truth of its calls. */
import { join } from 'node:path'
import { type Allows, evaluatorOf } from '../../test/simulation/evaluator'
import { isBlocking, isNamedBy, parseReview, proposalOf, type Review } from '../../test/simulation/review-output'
import { type Connection, connectionOf } from '../../test/simulation/world'
import { parsePolicies } from '../../test/support/plain-network-policy'
import { readTree } from '../../test/support/read-tree'
import { runWords } from '../../test/support/run-words'
import { type Company, type CompanyCall, lastDay, monthAfter } from './company'
import { writeCompany } from './company-files'
import { recordInBroker } from './record-in-broker'

export type Figure = readonly [title: string, figure: string, target: string]

const maxRounds = 5

/** On Cilium, the record is that of a real broker. */
export async function judgeCompany(company: Company, directory: string): Promise<readonly Figure[]> {
  const { objects, flows } = writeCompany(company, directory)
  if (company.platform !== 'cilium') return measure(company, directory, ['--from', objects, '--flows', flows])
  const broker = await recordInBroker(company, directory)
  try {
    return await measure(company, directory, ['--from', objects, '--broker', broker.url])
  } finally {
    await broker.stop()
  }
}

async function measure(company: Company, directory: string, input: readonly string[]): Promise<readonly Figure[]> {
  const review = async (name: string, args: readonly string[] = []): Promise<Review> => {
    const scope = [join(directory, name), '-A', '--start', 'all']
    const { out, err } = await runWords(['policy', 'review', ...scope, ...input, '-o', 'json', ...args])
    if (out === '') throw new Error(err)
    return parseReview(out)
  }
  const first = await review('proposed')
  const reviews = [first]
  let last = first
  while (last.status !== 'ready' && reviews.length <= maxRounds) {
    last = await review(
      'proposed',
      last.questions.flatMap((question) => proposalOf(question)?.args ?? []),
    )
    reviews.push(last)
  }
  await review('usual', ['--allow', 'usual'])

  const proposed = accessOf(company, join(directory, 'proposed'))
  const usual = accessOf(company, join(directory, 'usual'))
  const callsOf = (wanted: string): CompanyCall[] => company.calls.filter(({ truth }) => truth === wanted)
  const intrusions = [...new Set(company.calls.map(({ truth }) => truth))].filter(
    (truth) => truth !== 'wanted' && truth !== 'harmless',
  )
  const passing = (allows: Allows): string[] =>
    intrusions.filter((name) => callsOf(name).some((call) => connectionsOf(company, call).some(allows)))
  const placeOf = (name: string): number =>
    first.questions.findIndex(({ clients }) => callsOf(name).some(({ client }) => clients.includes(client))) + 1
  const isLate = (name: string): boolean => callsOf(name).every(({ days }) => Math.min(...days) > 2)
  const cut = callsOf('wanted').filter((call) => !connectionsOf(company, call).every(proposed))
  const cutLater = callsOf('wanted').filter((call) => !laterConnectionsOf(company, call).every(proposed))
  const hasOneAddress = (call: CompanyCall): boolean => isPublicNameWithOneAddress(company, call.server)
  const waitingIds = new Set(last.waiting.map(({ id }) => id))
  const waiting = reviews
    .flatMap(({ items }) => items)
    .flatMap(({ connections, choices }) =>
      connections.filter(({ id }) => waitingIds.has(id) || choices.some(({ args }) => waitingIds.has(args[1]))),
    )
  const permanent = passing((connection) => proposed(connection) && !waiting.some((one) => isNamedBy(one, connection)))
  const size = `${company.workloads.length} workloads in ${Object.keys(company.namespaces).length} namespaces`
  return [
    [
      `questions for ${size}`,
      `${first.questions.length}, with ${first.items.filter(isBlocking).length} items`,
      'at most 25',
    ],
    [
      "the first question about each intrusion's client",
      intrusions.map((name) => `${name} ${placeOf(name) || 'absent'}`).join(', '),
      'four within the first 12',
    ],
    ['intrusions after the third day that --allow usual admits', printList(passing(usual).filter(isLate)), 'none'],
    ['taking every proposal', `${last.status} after round ${reviews.length - 1}`, 'ready after at most 2'],
    ['wanted calls that are then cut', printCalls(cut), 'none'],
    [
      'recorded wanted calls that are cut in the next month',
      printCalls(cutLater.filter((call) => !hasOneAddress(call))),
      'none',
    ],
    ['further cut calls, to a public name with one recorded address', printCalls(cutLater.filter(hasOneAddress)), ''],
    [
      'connections that wait for their owners',
      String(countWaits(join(directory, 'proposed'))),
      'at most 30 for 120 workloads',
    ],
    ['intrusions that are neither blocked nor waiting', printList(permanent), 'none'],
  ]
}

function accessOf({ platform }: Company, directory: string): Allows {
  const texts = Object.entries(readTree(directory)).flatMap(([name, text]) => (name.endsWith('.yaml') ? text : []))
  return evaluatorOf(platform, parsePolicies(texts))
}

function countWaits(directory: string): number {
  return Object.entries(readTree(directory))
    .filter(([name]) => name.endsWith('portolan-access.txt'))
    .flatMap(([, text]) => text.match(/^wait [^|]*/gm) ?? [])
    .reduce((distinct, line) => distinct.add(line), new Set<string>()).size
}

/**
 * The recorded or declared connections of a call, with the present pods: with each address that an outside server had, and with
 * the present one of the API server.
 */
function connectionsOf(company: Company, call: CompanyCall): Connection[] {
  const present = connectionOf(company, call, lastDay)
  if (present === undefined) return []
  const isDeclared = call.setting !== undefined || present.server.workload?.entrance === 'webhook'
  return (call.days.length === 0 && isDeclared ? [lastDay] : call.days)
    .flatMap((day) => connectionOf(company, call, day) ?? [])
    .map(({ client, server }) => ({
      ...present,
      ...(client.kind === 'outside' && { client }),
      ...(server.kind === 'outside' && { server }),
    }))
}

/** The connections that a recorded call would make on each day of the month after the record. */
function laterConnectionsOf(company: Company, call: CompanyCall): Connection[] {
  const isRecorded = call.days.some((day) => day <= lastDay && connectionOf(company, call, day) !== undefined)
  return isRecorded ? monthAfter.flatMap((day) => connectionOf(company, call, day) ?? []) : []
}

const privateAddress = /^(?:10\.|172\.(?:1[6-9]|2\d|3[01])\.|192\.168\.)/

function isPublicNameWithOneAddress(company: Company, id: string): boolean {
  const servers = company.calls
    .filter(({ server }) => server === id)
    .flatMap((call) => call.days.flatMap((day) => connectionOf(company, call, day)?.server ?? []))
  const [address, other] = new Set(servers.map((server) => server.address))
  return (
    servers[0].kind === 'outside' &&
    servers[0].name !== undefined &&
    other === undefined &&
    !privateAddress.test(address)
  )
}

function printCalls(calls: readonly CompanyCall[]): string {
  return printList(calls.map(({ client, server }) => `${client} → ${server}`))
}

function printList(names: readonly string[]): string {
  return names.length === 0 ? 'none' : `${names.length} (${names.slice(0, 8).join(', ')})`
}
