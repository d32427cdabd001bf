/** Sends the attempts of `--probe` and their controls, and returns what they show. */

import { badArgument } from '#base/failure'
import type { Context } from '#diagnosis/context/context'
import type { ProbePlans, ProbeResults } from '#diagnosis/probes/probe-plan'
import type { Probed } from '#query/dependency/explain'
import { type LogSource, type Say, withSession } from './add-logs'

/** `sentControls` counts those of the command's earlier questions, because one limit holds for all. */
type ProbeSettings = LogSource & { readonly probeImage: string; readonly sentControls?: number }

export async function addProbes(
  say: Say,
  { probeImage: image, live, logs, sentControls = 0 }: ProbeSettings,
  context: Context,
  plans: ProbePlans,
): Promise<Probed & { readonly results: ProbeResults }> {
  if (live === undefined) throw badArgument('--probe needs a cluster; add --kubeconfig FILE')
  const [
    { readLogsOfFailures, runProbes },
    { probeObservations },
    { describeProbes },
    { planControls, maxControls },
    { tryControl },
    { judgeDenial },
  ] = await Promise.all([
    import('./pods/run-probes'),
    import('#diagnosis/probes/probes'),
    import('#diagnosis/probes/describe-probes'),
    import('#diagnosis/probes/plan-controls'),
    import('./pods/try-control'),
    import('#diagnosis/probes/judge-denial'),
  ])
  const results = await withSession(say, live, async (session) => {
    const start = Date.now()
    const tried = await runProbes(session, plans, { image, say })
    const planned = planControls(context, plans, tried).slice(0, maxControls - sentControls)
    const [controls, after] = await Promise.all([
      Promise.all(planned.map((control) => tryControl(session, control))),
      logs === false ? undefined : readLogsOfFailures(session, plans, tried, start),
    ])
    return { ...tried, controls, after }
  })
  const observations = [...(context.observations ?? []), ...probeObservations(context, plans, results)]
  const denial = judgeDenial({ context, plans, results })
  const summary = { ...describeProbes(plans, results), ...(denial && { denial }) }
  return { context: { ...context, observations }, results, summary }
}
