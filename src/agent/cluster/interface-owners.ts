/** Records which interface was attached for which pod, as empty directories next to the pins, so a restart keeps it. */
import { existsSync, mkdirSync, readdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { directoriesOf } from '#kernel/datapath/tables'

export type InterfaceOwners = {
  /** Interface index by pod UID. */
  readonly indexes: ReadonlyMap<string, number>
  readonly set: (uid: string, index: number) => void
  readonly delete: (uid: string) => void
}

export function openInterfaceOwners(bpffs: string): InterfaceOwners {
  const directory = join(directoriesOf(bpffs).root, 'tp_pods')
  const indexes = new Map<string, number>()
  for (const name of existsSync(directory) ? readdirSync(directory) : []) {
    const [uid = '', index] = name.split('@')
    indexes.set(uid, Number(index))
  }
  const pathOf = (uid: string): string => join(directory, `${uid}@${indexes.get(uid)}`)

  function remove(uid: string): void {
    rmSync(pathOf(uid), { recursive: true, force: true })
    indexes.delete(uid)
  }

  return {
    indexes,
    delete: remove,
    set(uid, index) {
      for (const [other, taken] of indexes) if (other === uid || taken === index) remove(other)
      indexes.set(uid, index)
      mkdirSync(pathOf(uid), { recursive: true })
    },
  }
}
