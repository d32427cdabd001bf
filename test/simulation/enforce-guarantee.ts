/** `--enforce` writes policies that deny exactly the guarantee, and stop no connection that the user still wants. */
import { isDenyKind } from '../policy/deny-evaluator'
import { forbiddenBy, isGivenUp, recordedConnections } from './check-claims'
import { evaluatorOf } from './evaluator'
import { byAnyRoute } from './mesh'
import { runPrintedCommands } from './run-printed-commands'
import type { Step } from './scenario'
import { refute, type Session, Violation } from './session'

/** A random guarantee can be one that no rule expresses, so a refusal is no violation. */
export async function enforceGuarantee(session: Session, step: Step & { kind: 'enforce' }): Promise<void> {
  const { platform } = session.world
  session.hasDenyRules = true
  session.pass(0)
  const allowedBefore = session.reviewedAccess()
  const flags = ['--enforce', step.pattern, ...(step.exception ? ['--except', step.exception] : [])]
  const refusal = await session.decide(...flags)
  const stopped = [...(refusal ?? '').matchAll(/^ {2}\w{8} {2}(\S+ → \S+) \(/gm)]
  const exceptions = stopped.flatMap(([, connection]) => ['--except', connection])
  if (refusal !== undefined && (stopped.length === 0 || (await session.decide(...flags, ...exceptions)) !== undefined))
    return
  if (platform === 'aks' || platform === 'gke') throw new Violation('enforced-without-evidence', step.pattern)

  const [{ pattern }] = session.review.summary.denyPolicies
  const guarantee = session.review.summary.patterns.guarantees.find((one) => one.pattern === pattern)
  const forbidden = new Set(forbiddenBy(session, guarantee))
  // No other policy isolates a pod here, which equals an allow-all policy in every namespace.
  const allows = evaluatorOf(platform, session.policies().filter(isDenyKind))
  refute('enforced-guarantee-leaks', pattern, [...forbidden].find(byAnyRoute(session.world, allows)))
  refute(
    'enforcement-closes-more',
    pattern,
    session.probes.find((probe) => !allows(probe) && !forbidden.has(probe)),
  )
  refute(
    'enforcement-cuts-recorded',
    pattern,
    recordedConnections(session).find((one) => allowedBefore(one) && !allows(one) && !isGivenUp(session, one)),
  )
  await runPrintedCommands(session)
}
