/** Whether tests run at full length. Duplicates the testkit's `inCi`, because the testkit depends on this package. */
export const inCi = process.env['CI'] === 'true'
