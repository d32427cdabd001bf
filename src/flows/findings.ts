/** The finding codes for reading flow files, with their meanings. */
import { type FindingTable, findingFactory } from '#base/finding'

export const flowFindings = {
  'flows.cut-short': {
    severity: 'error',
    meaning: 'A record in a flow file is truncated and is skipped.',
    fix: 'Export the flows again.',
  },
  'flows.not-json': {
    severity: 'error',
    meaning: 'Part of a flow file is not valid JSON and is skipped.',
    fix: 'Export the flows again.',
  },
  'flows.not-a-flow': {
    severity: 'warning',
    meaning: 'A record is not a broker or Hubble flow, or lacks a required field.',
    fix: 'Use the output of portolan flows -o json or hubble observe -o json.',
  },
  'flows.no-port': {
    severity: 'warning',
    meaning: 'A flow has no destination port, so no rule can allow it.',
    fix: 'Add a rule by hand if this traffic is needed.',
  },
  'flows.unknown-protocol': {
    severity: 'warning',
    meaning: 'Network policies do not support the protocol of a flow, so no rule can allow it.',
    fix: 'Check how your network plugin treats this protocol.',
  },
  'flows.unknown-decision': {
    severity: 'warning',
    meaning: 'A flow has an unrecognized verdict, so it produces no rule.',
    fix: 'Correct the verdict in the file, or add a rule by hand.',
  },
  'flows.more-pages': {
    severity: 'warning',
    meaning: 'A flow file contains only one page of a broker response.',
    fix: 'Export all flows with portolan flows -o json.',
  },
  'flows.passed-over': {
    severity: 'info',
    meaning: 'Hubble entries that are not pod connections are skipped, such as L7 events and transit traffic.',
    fix: 'No action is needed.',
  },
  'flows.covered': {
    severity: 'info',
    meaning: 'The time that a Hubble export covers was measured.',
    fix: 'No action is needed.',
  },
  'flows.not-captured': {
    severity: 'warning',
    meaning: 'No agent captures a running pod of the workload, so its flows are missing.',
    fix: 'Run portolan status, and fix the agent on the pod’s node.',
  },
  'flows.partly-captured': {
    severity: 'warning',
    meaning: 'Events were lost, an agent was down, or packets bypassed the capture hook, so flows may be missing.',
    fix: 'Run portolan status, fix the cause, and record for longer before you rely on the result.',
  },
  'flows.more': {
    severity: 'warning',
    meaning: 'More records have the same problem than are listed.',
    fix: 'Fix the listed records, and run the command again.',
  },
} as const satisfies FindingTable

export type FlowFindingCode = keyof typeof flowFindings

export const flowFinding = findingFactory(flowFindings)
