/** Runs `policy migrate`: prints what moves, and writes it. */

import { badArgument } from '#base/failure'
import { groupBy } from '#base/group-by'
import { shellCommand } from '#base/shell-command'
import { escapeControlCharacters, pluralize } from '#base/text'
import { isDirectory } from '#sources/optional-files'
import { listRepositoryAround } from '#sources/policies/cluster/find-cluster'
import { type Migration, planMigration } from '#sources/policies/migrate/plan-migration'
import { writeDraft } from '#sources/policies/move/draft'
import type { ReadOptions } from '#sources/read-text'
import { dirname } from '#system/paths'
import type { ExitCode } from '../command'
import type { Io } from '../io'

export type MigrateFlags = Pick<ReadOptions, 'charts' | 'download' | 'values'> & { readonly dryRun?: true }

export async function runMigrate(io: Io, directory: string, { dryRun, ...reading }: MigrateFlags): Promise<ExitCode> {
  if (!isDirectory(directory)) throw badArgument(`${directory} is not a directory; name the repository`)
  const { root, marked } = await listRepositoryAround(directory)
  if (marked.length === 0)
    throw badArgument(
      'the repository declares no cluster; first run this for each: portolan policy init policies/NAME --manifests PATH',
    )
  const migration = await planMigration(root, marked, reading)
  const print = (lines: readonly string[]): void =>
    io.out(lines.map((line) => `${escapeControlCharacters(line)}\n`).join(''))
  if (migration.edits.size === 0) {
    print(['OK       Every file of Portolan is in the directory of its cluster.'])
    return 0
  }
  print([...describeMigration(migration), ''])
  if (!dryRun) writeDraft(migration.edits)
  print(
    dryRun
      ? ['OK       Each deployer would keep its policies. Nothing was written.']
      : [
          'OK       Each deployer keeps its policies.',
          'Next     Compile the moved lines, and commit everything in one pull request:',
          shellCommand`           portolan policy compile ${root}`,
        ],
  )
  return 0
}

function describeMigration({ moves, edits }: Migration): readonly string[] {
  const moved = new Set(moves.flatMap(({ from, to }) => [from, to]))
  const folders = groupBy(moves, ({ from, to }) => `${dirname(from)} → ${dirname(to)}`)
  const labeled = (label: string, lines: readonly string[]): readonly string[] =>
    lines.map((line, index) => (index === 0 ? label : '').padEnd(9) + line)
  return [
    ...labeled(
      'Move',
      [...folders].map(([folder, files]) => `${folder} (${pluralize(files.length, 'file')})`),
    ),
    ...labeled('Write', [...edits.keys()].filter((path) => !moved.has(path)).sort()),
  ]
}
