/** Finding codes for recorded connections. */
import type { Finding, FindingTable } from '#base/finding'

export const diagnosisFindings = {
  'flow.failing': {
    severity: 'error',
    meaning:
      'Agents recorded a connection that fails, and the finding names the cause. A warning if a policy denies it or the server is outside the cluster. A note if it failed only once or twice, or works again.',
    fix: 'Fix the named cause: the policy, the node rule, the missing endpoints or the server.',
  },
  'flow.prediction-differs': {
    severity: 'error',
    meaning: 'The objects and the state of the nodes predict one outcome, and a recorded flow or a probe had another.',
    fix: 'Run portolan path --broker for this connection, and check firewalls and proxies outside the cluster’s objects.',
  },
} as const satisfies FindingTable

export function diagnosisFinding(
  code: keyof typeof diagnosisFindings,
  rest: Omit<Finding, 'code' | 'severity'>,
): Finding {
  return { code, severity: diagnosisFindings[code].severity, ...rest }
}
