/** Runs a scenario until it breaks an invariant, and shrinks one that does. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { checkClaims } from './check-claims'
import { checkNewNamespace } from './close-cluster'
import { isOfMesh } from './mesh'
import type { Scenario } from './scenario'
import { Session, Violation } from './session'
import { takeStep } from './take-step'
import { clusterDns, idOf } from './world'

export type Failure = {
  readonly kind: string
  readonly detail: string
  /** It ends with the step that failed. */
  readonly scenario: Scenario
  readonly log: readonly string[]
}

/** Returns the first failure, if any. With `keptDirectory`, the files stay there. */
export async function simulate(scenario: Scenario, keptDirectory?: string): Promise<Failure | undefined> {
  const root = keptDirectory ?? mkdtempSync(join(tmpdir(), 'portolan-simulation-'))
  const session = new Session(scenario, root)
  let taken = 0
  try {
    // Without any flow, the review only says how to record.
    if (session.attempts.length === 0) return undefined
    await session.refresh()
    for (const step of scenario.steps) {
      taken++
      await takeStep(session, step)
      checkClaims(session)
      checkNewNamespace(session, session.access(), 'the files')
    }
    return undefined
  } catch (error) {
    const [kind, detail] = error instanceof Violation ? [error.kind, error.message] : ['exception', error.stack]
    return { kind, detail, scenario: { ...scenario, steps: scenario.steps.slice(0, taken) }, log: session.log }
  } finally {
    if (keptDirectory === undefined) rmSync(root, { recursive: true })
  }
}

/** Returns a failure of the same kind, from which no single step, policy, workload or call can be removed. */
export async function shrink(failure: Failure): Promise<Failure> {
  let smallest = failure
  for (const part of ['steps', 'policies', 'workloads', 'calls'] as const)
    for (const entry of [...smallest.scenario[part]].reverse()) {
      if (entry === clusterDns || isOfMesh(entry) || !smallest.scenario[part].includes(entry)) continue
      const smaller = await simulate(
        withoutLooseCalls({ ...smallest.scenario, [part]: smallest.scenario[part].filter((one) => one !== entry) }),
      )
      if (smaller?.kind === failure.kind) smallest = smaller
    }
  return smallest === failure ? failure : shrink(smallest)
}

function withoutLooseCalls(scenario: Scenario): Scenario {
  const ids = new Set([...scenario.workloads.map(idOf), ...scenario.hosts.map(({ id }) => id)])
  return { ...scenario, calls: scenario.calls.filter(({ client, server }) => ids.has(client) && ids.has(server)) }
}

export function printFailure({ kind, detail, scenario, log }: Failure): string {
  const { platform, mesh, workloads, calls, policies } = scenario
  const printDays = (days: readonly number[]): string =>
    days.length > 3 ? `${days[0]},${days[1]},…,${days.at(-1)}` : days.join()
  const parts = [
    ...(mesh ? [mesh] : []),
    ...workloads.filter((workload) => workload !== clusterDns),
    ...calls.map((call) => ({ ...call, days: printDays(call.days) })),
    ...policies.map(({ metadata, spec }) => ({ ...metadata, ...spec })),
  ]
  return [
    `${kind} on ${platform}: ${detail.trim()}`,
    ...parts.map((part) => JSON.stringify(part).replaceAll('"', '')),
    ...log,
  ].join('\n  ')
}
