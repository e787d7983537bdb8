@echo off
rem Runs the built command on Windows, with the installed Node.
if exist "%~dp0..\dist\bin\rollcall.cjs" goto run
echo rollcall is not built yet: run 'npm start' first 1>&2
exit /b 1
:run
node -- "%~dp0launch.cjs" %*
