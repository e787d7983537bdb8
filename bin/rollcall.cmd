@echo off
rem Runs the built command on Windows, with the installed Node.
if exist "%~dp0..\dist\bin\rollcall.cjs" goto run
if exist "%~dp0..\scripts\start.mjs" (
  echo rollcall is not built yet: run 'npm start' first 1>&2
) else (
  echo rollcall was installed from Git without running its build script: clone the repository, run 'npm pack' there, and install the .tgz file 1>&2
)
exit /b 1
:run
node -- "%~dp0launch.cjs" %*
