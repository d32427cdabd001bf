/** `portolan backup`: downloads and verifies a backup. The file gets its name only when it is complete. */
import { rmSync } from 'node:fs'
import { rename, stat, writeFile } from 'node:fs/promises'
import type { Command } from 'commander'
import { badArgument, Failure } from '#base/failure'
import { pluralize } from '#base/text'
import { type VerifiedBackup, verifyBackup } from '#broker/store/backup/read-backup'
import { syncDirectory } from '#broker/store/engines/sync-files'
import { dirname } from '#system/paths'
import type { CommandContext } from '../command'
import { addBrokerOptions, type BrokerFlags, openBackupClient } from './broker-client'

export function addBackup(program: Command, { io, end }: CommandContext): void {
  const command = program
    .command('backup')
    .description("Save a running broker's database to a file")
    .argument('<file>', 'File to write')
  addBrokerOptions(command).action(async (file: string, flags: BrokerFlags) => {
    io.out(`Saved ${describeBackup(await download(file, flags))} to ${file}\n`)
    end(0)
  })
}

async function download(file: string, flags: BrokerFlags): Promise<VerifiedBackup> {
  if (file === '-' || (await stat(file).catch(() => undefined))?.isFile() === false) {
    throw badArgument(`${file} is not a regular file; specify a file such as portolan.backup`)
  }
  const partial = `${file}.partial-${process.pid}`
  try {
    await writeFile(partial, '', { mode: 0o600, flag: 'wx' })
    try {
      await writeFile(partial, await openBackupClient(flags).getStream('/api/v1/backup', 'application/gzip'), {
        flush: true,
      })
      const backup = await verifyBackup(partial)
      await rename(partial, file)
      await syncDirectory(dirname(file))
      return backup
    } finally {
      rmSync(partial, { force: true })
    }
  } catch (error) {
    if (!(error instanceof Error && 'syscall' in error)) throw error
    throw new Failure('usage.bad-argument', `cannot write ${file}: ${error.message}`, error)
  }
}

export function describeBackup({ rows }: VerifiedBackup): string {
  const nouns = { flows: 'flow', pods: 'pod', services: 'Service', audit_objects: 'audit object' }
  return Object.entries(nouns)
    .map(([table, noun]) => pluralize(rows.get(table) ?? 0, noun))
    .join(', ')
}
