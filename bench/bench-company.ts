/** Closes untidy companies by taking every proposal, and compares the files with the truth of their calls. */
import { join } from 'node:path'
import { type Allows, evaluatorOf } from '../test/simulation/evaluator'
import { isBlocking, isNamedBy, parseReview, proposalOf, type Review } from '../test/simulation/review-output'
import { type Connection, connectionOf } from '../test/simulation/world'
import { parsePolicies } from '../test/support/plain-network-policy'
import { readTree } from '../test/support/read-tree'
import { runWords } from '../test/support/run-words'
import { type Company, type CompanyCall, companyOf, intrusions, lastDay } from './company/company'
import { writeCompany } from './company/company-files'
import type { Row } from './print-rows'

const maxRounds = 5

export async function benchCompany(seeds: readonly number[], directory: string): Promise<readonly Row[]> {
  const rows: Row[] = []
  for (const seed of seeds)
    for (const platform of ['calico', 'eks', 'cilium'] as const) {
      const figures = await measure(companyOf(seed, platform), join(directory, `company-${seed}-${platform}`))
      rows.push(
        ...figures.map(([title, figure, target]) => [
          `Company ${seed} on ${platform}: ${title}`,
          figure,
          '',
          '',
          target,
        ]),
      )
    }
  return rows
}

async function measure(
  company: Company,
  directory: string,
): Promise<[title: string, figure: string, target: string][]> {
  const { objects, flows } = writeCompany(company, directory)
  const review = async (name: string, args: readonly string[] = []): Promise<Review> => {
    const input = ['--from', objects, '--flows', flows]
    const { out, err } = await runWords([
      'policy',
      'review',
      join(directory, name),
      '-A',
      '--start',
      'all',
      ...input,
      '-o',
      'json',
      ...args,
    ])
    if (out === '') throw new Error(err)
    return parseReview(out)
  }
  const first = await review('proposed')
  let [last, rounds] = [first, 0]
  for (; last.status !== 'ready' && rounds < maxRounds; rounds++)
    last = await review(
      'proposed',
      last.questions.flatMap((question) => proposalOf(question)?.args ?? []),
    )
  await review('usual', ['--allow', 'usual'])

  const [proposed, usual] = [
    accessOf(company, join(directory, 'proposed')),
    accessOf(company, join(directory, 'usual')),
  ]
  const callsOf = (wanted: string): CompanyCall[] => company.calls.filter(({ truth }) => truth === wanted)
  const passing = (allows: Allows): string[] =>
    intrusions.filter((name) => callsOf(name).some((call) => connectionsOf(company, call).some(allows)))
  const places = intrusions.map(
    (name) =>
      `${name} ${first.questions.findIndex(({ clients }) => callsOf(name).some(({ client }) => clients.includes(client))) + 1 || 'absent'}`,
  )
  const isLate = (name: string): boolean => callsOf(name).every(({ days }) => Math.min(...days) > 2)
  const cut = callsOf('wanted').filter((call) => !connectionsOf(company, call).every(proposed))
  const waiting = first.items.flatMap((item) =>
    item.connections.filter((one) => last.waiting.some(({ id }) => id === one.id || id === item.id)),
  )
  const permanent = passing((connection) => proposed(connection) && !waiting.some((one) => isNamedBy(one, connection)))
  const size = `${company.workloads.length} workloads in ${Object.keys(company.namespaces).length} namespaces`
  return [
    [
      `questions for ${size}`,
      `${first.questions.length}, with ${first.items.filter(isBlocking).length} items`,
      'at most 30',
    ],
    ["the first question about each intrusion's client", places.join(', '), 'four within the first 12'],
    ['intrusions after the third day that --allow usual admits', printList(passing(usual).filter(isLate)), 'none'],
    ['taking every proposal', `${last.status} after round ${rounds}`, 'ready after at most 2'],
    ['wanted calls that are then cut', printList(cut.map(({ client, server }) => `${client} → ${server}`)), 'none'],
    ['intrusions that are neither blocked nor waiting', printList(permanent), 'none'],
  ]
}

function accessOf({ platform }: Company, directory: string): Allows {
  const texts = Object.entries(readTree(directory)).flatMap(([name, text]) => (name.endsWith('.yaml') ? text : []))
  return evaluatorOf(platform, parsePolicies(texts))
}

/** The recorded or declared connections of a call: with each address that it had, and with the present pods. */
function connectionsOf(company: Company, call: CompanyCall): Connection[] {
  const present = connectionOf(company, call, lastDay)
  if (present === undefined) return []
  const isDeclared = call.setting !== undefined || present.server.workload?.entrance === 'webhook'
  return (call.days.length === 0 && isDeclared ? [lastDay] : call.days)
    .flatMap((day) => connectionOf(company, call, day) ?? [])
    .map(({ client, server }) => ({
      ...present,
      ...(!client.workload && { client }),
      ...(!server.workload && { server }),
    }))
}

function printList(names: readonly string[]): string {
  return names.length === 0 ? 'none' : `${names.length} (${names.slice(0, 8).join(', ')})`
}
