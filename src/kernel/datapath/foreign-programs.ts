/** Programs of Portolan on an interface that no pin of this folder knows: of another folder, or of pins that are gone. */
import { existsSync, readdirSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { Failure } from '#base/failure'
import type { Bpf } from '../bpf/bpf-sys'
import { listPins, withPin } from '../bpf/bpffs'
import { filterProgram } from '../bpf/clsact'
import { type Hook, queryHook, readLink } from '../bpf/links'
import { programNameById, readProgramInfo } from '../bpf/programs'
import { listInterfaces, type NetworkInterface } from '../netlink/rtnetlink'
import type { PinDirectories } from './tables'

type Tools = { readonly bpf: Bpf; readonly folders: PinDirectories }

const hooks: readonly Hook[] = ['ingress', 'egress']

/** What every interface's own program is called. */
export const dispatchName = 'tp_dispatch'

/** By the links on both hooks. The interface is one of the calling thread's network namespace. */
export function hasForeignPrograms(tools: Tools, { index }: Pick<NetworkInterface, 'index'>): boolean {
  const ids = hooks.flatMap((hook) => queryHook(tools.bpf, hook, index))
  if (ids.length === 0) return false
  const known = knownPrograms(tools)
  return ids.some((id) => !known.has(id) && programNameById(tools.bpf, id) === dispatchName)
}

/** The same for a kernel without TCX: our place on the hook tells whose the filter is. */
export function hasForeignFilter(tools: Tools, name: string, hook: Hook): boolean {
  const id = filterProgram(name, hook)
  return id !== undefined && !knownPrograms(tools).has(id)
}

export function rejectForeignPrograms(name: string): Failure {
  return new Failure('kernel.in-use', whyStrange(name))
}

function whyStrange(name: string): string {
  return `${name} has programs of another datapath, which filter its packets: they belong to another --bpffs directory, or their bpffs was unmounted; if their agent is running, mount the bpffs and it pins them again within 5 s, then attach again; otherwise recreate the interface`
}

/** By its name in the calling thread's network namespace; undefined where it has none, or is not there. */
export function findForeignPrograms(tools: Tools, name: string, ways: 'tcx' | 'clsact'): string | undefined {
  const link = listInterfaces(tools.bpf.native).find((one) => one.name === name)
  if (link === undefined) return undefined
  const isStrange =
    ways === 'tcx' ? hasForeignPrograms(tools, link) : hooks.some((hook) => hasForeignFilter(tools, link.name, hook))
  return isStrange ? whyStrange(name) : undefined
}

/** Of all versions of the folder, and of what stands aside in it. */
function knownPrograms({ bpf, folders: directories }: Tools): ReadonlySet<number> {
  const directory = dirname(directories.root)
  const roots = existsSync(directory) ? readdirSync(directory).map((name) => join(directory, name)) : []
  const known = new Set<number>()
  const each = (place: string, idOf: (fd: number) => number): void => {
    for (const name of listPins(place)) {
      const id = withPin(bpf, join(place, name), idOf)
      if (id !== undefined) known.add(id)
    }
  }
  for (const root of roots) {
    each(join(root, 'tp_links'), (fd) => readLink(bpf, fd).programId)
    each(join(root, 'tp_programs'), (fd) => readProgramInfo(bpf, fd).id)
  }
  return known
}
