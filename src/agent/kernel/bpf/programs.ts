/** Loads BPF programs, and runs them on test packets. */
import { closeSync } from 'node:fs'
import { type BpfProgram, linkProgram } from '#enforce/bpf/assembler/assemble'
import { disassembleAround } from '#enforce/bpf/assembler/disassemble'
import { type Bpf, kernelFailure, requireSuccess } from './bpf-sys'
import { readObjectInfo } from './maps'

const schedulerClassifier = 3
/** Portolan's own license. The programs call no GPL-only helper. */
const license = Buffer.from('Apache-2.0\0')
const logSize = 1 << 22

export type LoadedProgram = { readonly fd: number; readonly name: string }

/** Loads a program. The verifier log is requested only after a failure, because writing it takes longer than verification. */
export function loadProgram(bpf: Bpf, name: string, program: BpfProgram, fdOf: (map: string) => number): LoadedProgram {
  const bytes = linkProgram(program, fdOf)
  const load = (log: Buffer | undefined): number =>
    bpf.call('programLoad', `load ${name}`, (attributes) => {
      attributes.u32(0, schedulerClassifier)
      attributes.u32(4, bytes.length / 8)
      attributes.pointer(8, bytes)
      attributes.pointer(16, license)
      if (log !== undefined) {
        attributes.u32(24, 1)
        attributes.u32(28, log.length)
        attributes.pointer(32, log)
      }
      attributes.name(48, name)
    })
  const first = load(undefined)
  if (first >= 0) return { fd: first, name }
  const log = Buffer.alloc(logSize)
  const second = load(log)
  if (second >= 0) return { fd: second, name }
  throw kernelFailure(-first, `loading the program ${name}`, explainLog(program, log))
}

/** The end of the verifier log, and the instructions around the rejected one. */
function explainLog(program: BpfProgram, log: Buffer): string {
  const end = log.indexOf(0)
  const lines = log
    .toString('latin1', 0, end < 0 ? log.length : end)
    .trimEnd()
    .split('\n')
  const lastLines = lines.slice(-25)
  const slots = lastLines.flatMap((line) => /^(\d+): \(/.exec(line)?.[1] ?? [])
  const last = Number(slots.at(-1) ?? Number.NaN)
  return ['the verifier said:', ...lastLines, 'in the program:', ...disassembleAround(program, last)].join('\n')
}

export type ProgramInfo = {
  readonly id: number
  readonly name: string
}

export function readProgramInfo(bpf: Bpf, fd: number): ProgramInfo {
  const info = readObjectInfo(bpf, fd, 'reading program information')
  return {
    id: info.readUInt32LE(4),
    name: info.toString('latin1', 64, 80).replace(/\0.*$/s, ''),
  }
}

/** Returns undefined if the program is gone, or if this process lacks CAP_SYS_ADMIN. */
export function programNameById(bpf: Bpf, id: number): string | undefined {
  const fd = bpf.call('programById', 'open a program by its id', (attributes) => attributes.u32(0, id))
  if (fd < 0) return undefined
  try {
    return readProgramInfo(bpf, fd).name
  } finally {
    closeSync(fd)
  }
}

export type TestRun = {
  readonly packet: Uint8Array
  readonly repeat?: number
  /** A `struct __sk_buff`, for fields such as the mark. */
  readonly context?: Uint8Array
}

export type TestRunResult = { readonly verdict: number; readonly nanoseconds: number; readonly context: Buffer }

/** With `repeat`, the duration is the mean per run, and each run sees the previous run's changes to the packet. */
export function testRun(bpf: Bpf, fd: number, run: TestRun): TestRunResult {
  const context = Buffer.alloc(192)
  const result = bpf.call('testRun', 'test run', (attributes) => {
    attributes.u32(0, fd)
    attributes.u32(8, run.packet.length)
    attributes.pointer(16, run.packet)
    attributes.u32(32, run.repeat ?? 1)
    attributes.u32(44, context.length)
    attributes.pointer(56, context)
    if (run.context !== undefined) {
      attributes.u32(40, run.context.length)
      attributes.pointer(48, run.context)
    }
  })
  requireSuccess(result, 'running a program on a test packet')
  return { verdict: bpf.answer.readInt32LE(4), nanoseconds: bpf.answer.readUInt32LE(36), context }
}

export function closeProgram(program: LoadedProgram): void {
  closeSync(program.fd)
}
