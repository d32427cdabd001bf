/** Loads the shared programs into the array that the per-interface programs tail-call. */

import { createHash } from 'node:crypto'
import { type DatapathMap, numberMapIndexes, programArrayIndexes } from '#enforce/bpf/traffic-policy/datapath-maps'
import { directions } from '#enforce/bpf/traffic-policy/entry'
import { datapathProgram } from '#enforce/bpf/traffic-policy/program/datapath'
import type { LinkLayer } from '#enforce/bpf/traffic-policy/program/frame'
import type { Bpf } from '../bpf/bpf-sys'
import { encodeU32Key, updateMapEntry } from '../bpf/maps'
import { closeProgram, loadProgram } from '../bpf/programs'
import { measureTicksPerSecond } from './measure-ticks'
import { type DatapathMaps, readNumberMapEntry, writeNumberMapEntry } from './tables'

const linkLayers: readonly LinkLayer[] = ['ethernet', 'ip']

/** Loads the policy programs, unless the program array already has this version's. Returns whether it loaded them. */
export function ensurePrograms(bpf: Bpf, tables: DatapathMaps): boolean {
  if (readNumberMapEntry(bpf, tables, numberMapIndexes.fingerprint) === fingerprint()) return false
  const ticksPerSecond = measureTicksPerSecond(bpf)
  const fdOf = (name: string): number => tables[name as DatapathMap].fd
  for (const linkLayer of linkLayers) {
    for (const direction of directions) {
      const program = datapathProgram({ direction, linkLayer, ticksPerSecond, readsDirectly: true })
      const loaded = loadProgram(bpf, `tp_${linkLayer}_${direction}`, program, fdOf)
      try {
        updateMapEntry(
          bpf,
          tables.programs,
          encodeU32Key(programArrayIndexes[linkLayer][direction]),
          encodeU32Key(loaded.fd),
        )
      } finally {
        closeProgram(loaded)
      }
    }
  }
  return true
}

export function recordProgramFingerprint(bpf: Bpf, tables: DatapathMaps): void {
  writeNumberMapEntry(bpf, tables, numberMapIndexes.fingerprint, fingerprint())
}

let knownFingerprint: bigint | undefined

/** Hashes only the code, because the tick rate and map IDs do not change while the array exists. */
function fingerprint(): bigint {
  if (knownFingerprint !== undefined) return knownFingerprint
  const hash = createHash('sha256')
  for (const linkLayer of linkLayers) {
    for (const direction of directions) {
      hash.update(datapathProgram({ direction, linkLayer, ticksPerSecond: 1, readsDirectly: true }).bytes)
    }
  }
  knownFingerprint = hash.digest().readBigUInt64LE(0)
  return knownFingerprint
}
