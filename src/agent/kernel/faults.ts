/** Fault injection for tests: makes selected datapath operations fail with a kernel error. */
import { constants } from 'node:os'
import { badArgument } from '#base/failure'
import { bpfCommands } from './bpf/bpf-sys'
import { loadNative, type Native } from './native'

const faults = {
  /** Simulates a kernel older than 6.6. */
  'no-tcx': { command: 'linkCreate', step: /./, errno: constants.errno.EINVAL },
  'refused-load': { command: 'programLoad', step: /./, errno: constants.errno.EACCES },
  'no-memory': { command: 'mapCreate', step: /./, errno: constants.errno.ENOMEM },
  'failed-count': { command: 'mapUpdate', step: /^clear counter$/, errno: constants.errno.ENOMEM },
  'failed-create': { command: 'mapCreate', step: /^create tp_snapshot$/, errno: constants.errno.ENOMEM },
  'failed-fill': { command: 'mapUpdate', step: /^fill snapshot$/, errno: constants.errno.ENOMEM },
  'failed-pin': { command: 'pin', step: /tp_snapshots/, errno: constants.errno.ENOSPC },
  'failed-swap': { command: 'mapUpdate', step: /^swap snapshot$/, errno: constants.errno.ENOMEM },
  /** Fails a batch update after its first entry. */
  'half-swap': { command: 'updateBatch', step: /^swap snapshot$/, errno: constants.errno.ENOMEM },
} as const
const batchCount = 32
export type InjectedFault = keyof typeof faults

export function parseFaults(text: string): readonly InjectedFault[] {
  return text
    .split(',')
    .filter((name) => name !== '')
    .map((name) => {
      if (Object.hasOwn(faults, name)) return name as InjectedFault
      throw badArgument(`"${name}" is not a known fault; choose from ${Object.keys(faults).join(', ')}`)
    })
}

/** Wraps the system calls so that they fail as `active` specifies. The set may change while the datapath runs. */
export function injectFaults(native: Native, active: ReadonlySet<InjectedFault>): Native {
  return {
    ...native,
    bpf(command, attributes, size, step = '') {
      for (const name of active) {
        const fault = faults[name]
        if (bpfCommands[fault.command].number !== command || !fault.step.test(step)) continue
        if (name === 'half-swap') {
          attributes.writeUInt32LE(1, batchCount)
          native.bpf(command, attributes, size, step)
        }
        return -fault.errno
      }
      return native.bpf(command, attributes, size, step)
    },
  }
}

/** Applies the faults listed in `text`, the value of PORTOLAN_FAULTS, which is normally empty. */
export function nativeWithFaults(text: string): Native {
  const wanted = parseFaults(text)
  return wanted.length === 0 ? loadNative() : injectFaults(loadNative(), new Set(wanted))
}
