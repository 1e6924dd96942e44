/** True under `npm run test:release -- --long`, where tests that have a size use their full size. */
export const isLongRun = process.env.ROLLCALL_TEST_LONG === '1';
