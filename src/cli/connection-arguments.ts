/** The source and target of `path`, `trace` and `policy eval`, as arguments or as --source and --to. */
import { badArgument } from '#base/failure'

type Ends = { readonly source?: string | undefined; readonly to?: string | undefined }

/** Resolves the source and target from arguments and flags. A single argument is the target, unless --to is given. */
export function parseSourceAndTarget(words: readonly (string | undefined)[], { source, to }: Ends): Ends {
  const given = words.filter((word) => word !== undefined)
  if (given.length + Number(source !== undefined) + Number(to !== undefined) > 2) {
    throw badArgument('too many ends: use the arguments SOURCE and TARGET, or --source and --to')
  }
  const target = to ?? given.pop()
  return { source: source ?? given.pop(), to: target }
}

export function requireSourceAndTarget(
  command: string,
  { source, to }: Ends,
): { readonly source: string; readonly to: string } {
  if (source !== undefined && to !== undefined) return { source, to }
  throw badArgument(`SOURCE and TARGET are required: portolan ${command} SOURCE TARGET:PORT`)
}
