s/^func poll_runtime_pollReset(.*{$/& meridianCountWrite(mode)/
