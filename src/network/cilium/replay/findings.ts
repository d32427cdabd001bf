/** The finding codes for differences between a recorded flow and its computed path. */
import { type FindingTable, findingFactory } from '#base/finding'

export const flowCheckFindings = {
  'flow-check.let-through': {
    severity: 'error',
    meaning: 'Hubble recorded a drop for a packet that the objects allow. The node’s state differed from the objects.',
    fix: 'Check whether the policies changed since the recording, and compare the node with portolan maps diff.',
  },
  'flow-check.dropped': {
    severity: 'error',
    meaning: 'Hubble recorded a forwarded packet that is expected to be dropped before that observation point.',
    fix: 'Check whether the policies changed since the recording, and compare the node with portolan maps diff.',
  },
  'flow-check.other-reason': {
    severity: 'warning',
    meaning: 'The recorded drop reason differs from the expected one.',
    fix: 'Run portolan path for this connection, and compare its steps with the recorded reason.',
  },
  'flow-check.other-identity': {
    severity: 'error',
    meaning: 'The source or destination of a recorded flow had an unexpected identity or labels.',
    fix: 'Compare the node’s ipcache with portolan maps diff.',
  },
  'flow-check.other-holder': {
    severity: 'warning',
    meaning: 'An address in a recorded flow now belongs to another pod, or to no pod.',
    fix: 'Use objects that were exported at the time of the recording.',
  },
  'flow-check.open': {
    severity: 'info',
    meaning: 'The input does not determine the verdict for a recorded packet.',
    fix: 'Add the input that the reason names, such as the DNS cache.',
  },
} as const satisfies FindingTable

export type FlowCheckCode = keyof typeof flowCheckFindings

export const flowCheckFinding = findingFactory(flowCheckFindings)
