/** Preloaded into `policy apply`: kills it with SIGKILL when it reports the write with the number KILL_AFTER. */
const write = process.stderr.write.bind(process.stderr)

process.stderr.write = (text, ...rest) => {
  if (String(text).startsWith(`[${process.env.KILL_AFTER}/`)) process.kill(process.pid, 'SIGKILL')
  return write(text, ...rest)
}
