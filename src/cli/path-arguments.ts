/** Gives the paths on the command line forward slashes and the letter case on disk, so that they compare as strings. */
import type { Command } from 'commander'
import { pathOnDisk } from '#sources/path-spelling'
import { withSlashes } from '#system/paths'

/** Converts each option and argument whose placeholder in the help is a file, a directory or a path. */
export function convertPathArguments(command: Command): void {
  correctWorkingDirectory()
  for (const option of command.options) {
    const name = option.attributeName()
    const source = command.getOptionValueSource(name)
    // A placeholder with alternatives can also be the name of an object.
    const convert = option.flags.includes('|') ? withSlashes : pathOnDisk
    if (source !== undefined && /\b(?:file|dir|path)>$/i.test(option.flags))
      command.setOptionValueWithSource(name, converted(command.getOptionValue(name), convert), source)
  }
  for (const [at, argument] of command.registeredArguments.entries()) {
    if (/^(?:file|dir|path)$/i.test(argument.name()))
      command.processedArgs[at] = converted(command.processedArgs[at], pathOnDisk)
  }
}

/** Windows keeps the working directory as it was typed, and each relative path inherits that spelling. */
function correctWorkingDirectory(): void {
  if (process.platform === 'win32') process.chdir(pathOnDisk(process.cwd()))
}

function converted(value: unknown, convert: (path: string) => string): unknown {
  if (Array.isArray(value)) return value.map((one) => converted(one, convert))
  return typeof value === 'string' ? convert(value) : value
}
