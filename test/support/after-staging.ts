/** A shop whose staging cluster has been closed, and whose production cluster is reviewed with `--like`. */
import { readdirSync, rmSync } from 'node:fs'
import { expect } from 'vitest'
import type { Call } from './cluster-sketch'
import { statedCluster } from './stated-cluster'

export const workloads = ['shop/web', 'shop/api', 'shop/db', 'shop/cache', 'pay/gateway']
export const late = [8, 9]
export const usual: Call[] = [
  ['shop/web', 'shop/api', 8080],
  ['shop/api', 'shop/db', 5432],
  ['shop/cache', 'shop/db', 5432],
  ['pay/gateway', 'shop/db', 5432],
]
export const toGateway: Call = ['shop/api', 'pay/gateway', 8080, late]
export const toDb: Call = ['shop/web', 'shop/db', 5432, late]
export const toCache: Call = ['shop/web', 'shop/cache', 6379, late]
export const toProvider: Call = ['shop/api', '52.1.1.1 pay.example.com', 443]

type Answers = Record<string, string>

/** Closes staging with an answer for each title, and then records production with an empty directory. */
export async function afterStaging(inStaging: Call[], answers: Answers, inProduction = inStaging, ...words: string[]) {
  const cluster = statedCluster({ workloads, calls: [...usual, ...inStaging] })
  const { items } = await cluster.review('--start', 'all')
  const flags = Object.entries(answers).flatMap(([title, answer]) => {
    const { id, choices } = items.find((item) => item.title === title)
    return answer === 'ask'
      ? ['--ask', id]
      : choices.find(({ verb, effect }) => answer === verb || answer === effect.kind).args
  })
  expect(await cluster.close(...flags, ...words)).toMatchObject({ err: '' })
  cluster.copyPolicies('staging')
  for (const name of readdirSync(cluster.path('policies')))
    rmSync(cluster.path(`policies/${name}`), { recursive: true })
  cluster.record({ workloads, calls: [...usual, ...inProduction] })
  const like = (...more: string[]) => cluster.review('--start', 'all', '--like', './staging', ...more)
  /** Also accepts what the short record lacks. */
  const closeLike = async (...more: string[]) => {
    await cluster.close('--like', './staging', ...more)
    return like()
  }
  return { ...cluster, like, closeLike }
}

export function tableOf({ questions, items }, wanted: string): Record<string, string | undefined> {
  const ids = questions.filter(({ topic }) => topic === wanted).flatMap((question) => question.items)
  return Object.fromEntries(
    items
      .filter(({ id }) => ids.includes(id))
      .map(({ title, choices }) => [title, choices.find(({ isSuggested }) => isSuggested)?.effect.kind]),
  )
}
