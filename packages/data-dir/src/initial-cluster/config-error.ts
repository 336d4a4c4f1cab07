/** An invalid configuration value. The message is etcd's where etcd has one, and does not name the flag. */
export class ConfigError extends Error {
  override readonly name = 'ConfigError'
}
