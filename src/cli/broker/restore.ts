/** `portolan restore`: loads a backup into an embedded database or PostgreSQL. */
import type { Command } from 'commander'
import { badArgument } from '#base/failure'
import { verifyBackup } from '#broker/store/backup/read-backup'
import { restoreBackup } from '#broker/store/backup/restore-backup'
import { openEngine } from '#broker/store/open-store'
import type { CommandContext } from '../command'
import { describeBackup } from './backup'
import { chooseDatabase, type DatabaseFlags } from './choose-database'

export function addRestore(program: Command, { io, end }: CommandContext): void {
  program
    .command('restore')
    .description('Load a backup into an embedded or PostgreSQL database')
    .argument('<file>', 'File written by portolan backup')
    .option('--data <dir>', 'Directory of the embedded database')
    .option('--database <url>', 'PostgreSQL URL (or DATABASE_URL)')
    .option('--distribute', 'Shard flows over Citus workers')
    .option('--replace', 'Delete the data that the database already has')
    .action(async (file: string, flags: DatabaseFlags & { readonly replace?: true }) => {
      if (!(flags.data ?? flags.database ?? process.env.DATABASE_URL?.trim())) {
        throw badArgument('--data DIR or --database URL is required')
      }
      const { options, name } = chooseDatabase(flags)
      // Verify the backup first, so that a bad file does not create a database.
      const backup = await verifyBackup(file)
      const { engine } = await openEngine(options)
      await restoreBackup(engine, backup, flags.replace === true).finally(engine.close)
      io.out(`Restored ${describeBackup(backup)}; database: ${name}\n`)
      end(0)
    })
}
