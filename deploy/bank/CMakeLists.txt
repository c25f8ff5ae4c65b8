# The demo's two services, built on libraftmq as any user would.
pkg_check_modules(SQLITE REQUIRED IMPORTED_TARGET sqlite3)
raftmq_program(bank-payer SOURCES payer.c database.c forward.c LINK raftmq_client PkgConfig::SQLITE)
raftmq_program(bank-payee SOURCES payee.c database.c forward.c LINK raftmq_client PkgConfig::SQLITE)
