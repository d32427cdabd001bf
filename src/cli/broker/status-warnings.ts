/** What the record of healthy agents lacks, once for all nodes, with the remedy for the cluster's platform. */
import { escapeControlCharacters, joinWithLimit } from '#base/text'
import { bypassText } from '#flows/agent-coverage'
import type { AgentRecord, RecordingAdvice } from '#wire/agent-report'

type Wrap = (prose: string) => string

export function printRecordWarnings(
  agents: readonly AgentRecord[],
  advice: RecordingAdvice | undefined,
  wrap: Wrap,
): string {
  const reporting = agents.filter(({ health }) => health !== 'silent')
  const blocks = [wrap(printCaptureWarning(reporting, advice)), printNameWarning(reporting, advice, wrap)]
  return blocks.map((block) => block && `\n${block}`).join('')
}

/** Empty unless the cluster runs Cilium. */
export function printHubbleFix(advice: RecordingAdvice | undefined): string {
  return advice?.hubble === undefined ? '' : line('Fix', `To record from Hubble instead, ${advice.hubble}`)
}

function printCaptureWarning(agents: readonly AgentRecord[], advice: RecordingAdvice | undefined): string {
  const bypassed = agents.filter(({ repliesBypassHook }) => repliesBypassHook).map(({ node }) => node)
  if (bypassed.length > 0) {
    const text = `On ${joinWithLimit(bypassed, 3)}, ${bypassText}. The rest is recorded, and policy review lets you accept that.`
    return line('WARN', text) + printHubbleFix(advice)
  }
  const cannotCapture = agents.some(
    ({ source, interruptedSince, uncaptured = [] }) =>
      (source === 'none' && interruptedSince === undefined) ||
      uncaptured.some(({ reason }) => reason === 'no-interface'),
  )
  return cannotCapture ? printHubbleFix(advice) : ''
}

function printNameWarning(agents: readonly AgentRecord[], advice: RecordingAdvice | undefined, wrap: Wrap): string {
  const namespaces = [...new Set(agents.flatMap(({ namespacesWithoutNames = [] }) => namespacesWithoutNames))].sort()
  if (namespaces.length === 0) return ''
  const text = `Connections from ${joinWithLimit(namespaces, 5)} to the internet have no DNS names, because Hubble records names only behind a DNS rule.`
  if (advice === undefined) return wrap(line('WARN', text))
  const { names, dnsPolicy = [] } = advice
  const fix = dnsPolicy.length > 0 ? `In each of these namespaces, ${names}:` : names
  const policy = dnsPolicy.map((row) => `         ${escapeControlCharacters(row)}\n`)
  return wrap(line('WARN', text) + line('Fix', fix)) + policy.join('')
}

function line(label: string, text: string): string {
  return `${label.padEnd(7)}${escapeControlCharacters(text)}\n`
}
